import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { built } from '../../lib/installation/built.ts';
import { INSTALLED_MANIFESTS, KARPENTER_MANIFEST, manifestText } from '../../lib/installation/manifests.ts';
import { STAMP_FILE } from '../../lib/installation/stamp.ts';
import { type EksTarget, SCHEDULE_FILE } from './eks-files.ts';
import { GENERATED, generatedBy, generatedHeader } from './generated.ts';
import { InitError, unwritable } from './init-error.ts';
import { manifestIn } from './source.ts';

export const MANIFESTS_FILE = 'manifests.yaml';
export const IGNORE_FILE = '.gitignore';
export const CODE_FILE = 'node-scaler.zip';

/** No generated file comes near this size, so a larger one is not read. */
const MOST_BYTES = 20_000_000;

type Files = Readonly<Record<string, string | Buffer>>;

export interface WrittenModule {
  readonly names: readonly string[];
  /** True if the folder already held a module. */
  readonly isUpgrade: boolean;
  /** The version of Berth that wrote that module, if it is newer than this one. */
  readonly downgradedFrom: string | undefined;
  /** True if the folder has a .gitignore of the user's, which makes no exception for the code. */
  readonly mayIgnoreCode: boolean;
}

/**
 * Writes the Terraform module into `directory`. It replaces only generated files, and keeps a schedule and a
 * .gitignore that are there.
 *
 * @throws InitError if the folder has other files of those names, is another module, or cannot be written
 */
export function writeModule(directory: string, packageRoot: string, target: EksTarget): WrittenModule {
  const ofModule = moduleFiles(packageRoot);
  try {
    const generated = { ...ofModule, [MANIFESTS_FILE]: manifestsFor(directory, packageRoot, target) };
    mkdirSync(directory, { recursive: true });
    const present = readdirSync(directory);
    const replaced = Object.keys(generated).filter((name) => present.includes(name));
    const isUpgrade = replaced.length > 0;
    const foreign = isUpgrade
      ? replaced.filter((name) => !holds(join(directory, name), GENERATED))
      : present.filter((name) => /\.(tf|tofu)(\.json)?$/.test(name));
    if (foreign.length > 0) {
      throw new InitError(
        `${directory} has ${foreign.join(', ')}, which berth init did not generate, so nothing was written: give the ` +
          `module a folder of its own, such as ${join(directory, 'berth')}, or move those files away`,
      );
    }
    const editable = { [SCHEDULE_FILE]: target.schedule, [IGNORE_FILE]: exceptionsFor(Object.keys(generated)) };
    const missing = Object.entries(editable).filter(([name]) => !present.includes(name));
    const files = { ...generated, ...Object.fromEntries(missing) };
    const mayIgnoreCode = present.includes(IGNORE_FILE) && !holds(join(directory, IGNORE_FILE), `!${CODE_FILE}`);
    const downgradedFrom = newerVersionIn(directory, packageRoot);
    replaceFiles(directory, files);
    return { names: Object.keys(files), isUpgrade, downgradedFrom, mayIgnoreCode };
  } catch (cause) {
    throw unwritable(directory, cause);
  }
}

function moduleFiles(packageRoot: string): Files {
  const folder = built('terraform', packageRoot);
  const names = readdirSync(folder).filter((name) => name !== STAMP_FILE);
  return Object.fromEntries(names.sort().map((name) => [name, readFileSync(join(folder, name))]));
}

function exceptionsFor(names: readonly string[]): string {
  const reason = '# Every clone needs these files, even if the repository ignores such names.';
  return `${[reason, ...names.map((name) => `!${name}`)].join('\n')}\n`;
}

/** An upgrade keeps the permissions for NodePools, or Argo CD would prune them and leave a pool closed. */
function manifestsFor(directory: string, packageRoot: string, { nodepool }: EksTarget): string {
  const path = join(directory, MANIFESTS_FILE);
  const hadPools = existsSync(path) && holds(path, 'berth-node-scaler-karpenter');
  const forPools = nodepool !== undefined || hadPools ? [KARPENTER_MANIFEST] : [];
  return generatedHeader(manifestIn(packageRoot).version ?? '') + manifestText(...INSTALLED_MANIFESTS, ...forPools);
}

function newerVersionIn(directory: string, packageRoot: string): string | undefined {
  const path = join(directory, MANIFESTS_FILE);
  const theirs = existsSync(path) ? generatedBy(readFileSync(path, 'utf8')) : undefined;
  const ours = manifestIn(packageRoot).version ?? '';
  return theirs !== undefined && theirs.localeCompare(ours, 'en', { numeric: true }) > 0 ? theirs : undefined;
}

function holds(path: string, text: string): boolean {
  const found = lstatSync(path);
  return found.isFile() && found.size <= MOST_BYTES && readFileSync(path).includes(text);
}

/** All files are written before the first is replaced, so that a full disk leaves the earlier module whole. */
function replaceFiles(directory: string, files: Files): void {
  // Terraform and kubectl ignore such names.
  const draftOf = (name: string): string => join(directory, `.${name}.${process.pid}.draft`);
  try {
    for (const [name, content] of Object.entries(files)) writeFileSync(draftOf(name), content);
    for (const name of Object.keys(files)) renameSync(draftOf(name), join(directory, name));
  } finally {
    for (const name of Object.keys(files)) rmSync(draftOf(name), { force: true });
  }
}
