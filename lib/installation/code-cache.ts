import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Script } from 'node:vm';

/** The name that stands for `import.meta` in a file of the bundle. */
export const IMPORT_META = 'berthImportMeta';

const DIGEST_BYTES = 32;

interface Loaded {
  readonly module: { exports: Readonly<Record<string, unknown>> };
  readonly script: Script;
  readonly text: Buffer;
}

/**
 * Runs the CommonJS files of a bundle. It takes a file's compiled code from `FILE.cache` if that is intact and was made from the
 * same text by the same Node. V8 itself compares only the length of the text, and may crash on a damaged cache.
 */
export class CachedBundle {
  readonly #folder: string;
  readonly #url: string;
  readonly #require: (id: string) => unknown;
  readonly #loaded = new Map<string, Loaded>();

  constructor(folder: string) {
    this.#folder = folder;
    this.#url = pathToFileURL(folder).href;
    const outside = createRequire(`${this.#url}/`);
    this.#require = (id) => (id.startsWith('./') ? this.load(id.slice(2)) : outside(id));
  }

  /** The exports of a file, which runs only once. */
  load(name: string): Readonly<Record<string, unknown>> {
    return (this.#loaded.get(name) ?? this.#run(name)).module.exports;
  }

  isFromCache(name: string): boolean {
    return this.#loaded.get(name)?.script.cachedDataRejected === false;
  }

  /** Stores the code that V8 has compiled so far beside each file that was loaded. */
  writeCaches(): void {
    for (const [name, { script, text }] of this.#loaded) {
      const code = script.createCachedData();
      writeFileSync(join(this.#folder, `${name}.cache`), Buffer.concat([digestOf(text, code), code]));
    }
  }

  #run(name: string): Loaded {
    const file = join(this.#folder, name);
    const text = readFileSync(file);
    const cachedData = cacheOf(file, text);
    const script = new Script(`(function(module,require,${IMPORT_META}){'use strict';${text}\n})`, {
      // The cache keeps this name, so it must not be a path of the machine that builds it.
      filename: `berth/${name}`,
      ...(cachedData && { cachedData }),
    });
    const loaded = { module: { exports: {} }, script, text };
    const meta = { url: `${this.#url}/${name}`, dirname: this.#folder };
    script.runInThisContext()(loaded.module, this.#require, meta);
    this.#loaded.set(name, loaded);
    return loaded;
  }
}

function cacheOf(file: string, text: Buffer): Buffer | undefined {
  try {
    const stored = readFileSync(`${file}.cache`);
    const code = stored.subarray(DIGEST_BYTES);
    return digestOf(text, code).equals(stored.subarray(0, DIGEST_BYTES)) ? code : undefined;
  } catch {
    return undefined;
  }
}

function digestOf(text: Buffer, code: Buffer): Buffer {
  return createHash('sha256').update(`${process.version} ${process.arch}\n`).update(text).update(code).digest();
}
