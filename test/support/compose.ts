import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ComposeFile, readCompose } from '../../lib/compose/read.ts';
import { BadInputError } from '../../lib/input/bytes.ts';
import type { Template } from '../../lib/model/template.ts';

type Files = Readonly<Record<string, string | Buffer>>;

/** Calls `use` with a directory named `My Shop` that has these files. */
export function inDirectory<T>(files: Files, use: (directory: string) => T): T {
  const root = mkdtempSync(join(tmpdir(), 'berth-compose-'));
  try {
    const directory = join(root, 'My Shop');
    mkdirSync(directory);
    for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
    return use(directory);
  } finally {
    rmSync(root, { recursive: true });
  }
}

/** Reads the first text as a Compose file, and merges the further ones into it. */
export function read(texts: string | string[], files: Files = {}, env: Record<string, string> = {}): ComposeFile {
  const [first = '', ...later] = [texts].flat();
  const overrides = later.map((text, at) => ({ name: `${at + 1}.yaml`, bytes: Buffer.from(text) }));
  return inDirectory(files, (directory) =>
    readCompose(Buffer.from(first), { name: 'c.yaml', directory, env, overrides }),
  );
}

/** A file whose service has `lines` from line 4 on. */
export function web(lines: string, top = ''): string {
  return `services:\n  web:\n    image: web:1\n${lines.replace(/^/gm, '    ')}\n${top}`;
}

export function templateOf(...input: Parameters<typeof read>): Template | undefined {
  return read(...input).services[0]?.template;
}

export function problemsOf(...input: Parameters<typeof read>): string[] {
  try {
    read(...input);
    return [];
  } catch (error) {
    if (!(error instanceof BadInputError)) throw error;
    return error.message.split('\n').slice(1);
  }
}
