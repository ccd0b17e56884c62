import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { blockWith } from './code-blocks.ts';
import { berthCommand } from './command.ts';
import { Kubectl } from './kubectl.ts';

const PAGE = 'docs/install-node-scaler.md';
export const GUIDE = 'docs/node-groups.md';

/** An override that tests the permission to order machines. */
export const OVERRIDE = 'berth scaler override office-hours --replicas 10 --for 30m --prefix Berth';

/** The settings of the page's first step, for a cluster in `region`. */
export const settingsOfPage = (region: string) =>
  JSON.parse(blockWith(PAGE, 'json', 'accessEntries').replace('eu-central-1', region));

/** The node group as the page's prerequisites leave it. No simulator takes that command itself. */
export function groupOfPage() {
  const line = blockWith(GUIDE, 'sh', 'update-nodegroup-config');
  const [, name = '', min, max] = /--nodegroup-name (\S+) .*minSize=(\d+),maxSize=(\d+)/.exec(line) ?? [];
  return { name, min: Number(min), max: Number(max) };
}

interface Reader {
  readonly folder: string;
  readonly kubeconfig: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The time of the cluster, which `berth` gets as its own. */
  now(): number;
  /** Words that are added to each command of `berth` that names a deployment. */
  readonly more?: readonly string[];
}

/** Runs the lines of the page with `berth` and `kubectl`. */
export function followPage({ folder, kubeconfig, env, now, more = [] }: Reader) {
  const kubectl = new Kubectl(folder);
  kubectl.use(kubeconfig);
  const wordsOf = (text: string) =>
    text
      .split(' ')
      .slice(1)
      .map((word) => (word.endsWith('.yaml') ? join(folder, word) : word));

  async function berth(line: string) {
    vi.useFakeTimers({ toFake: ['Date'], now: now() });
    try {
      return await berthCommand(env, [...wordsOf(line), ...(line.includes('--prefix') ? more : [])]);
    } finally {
      vi.useRealTimers();
    }
  }

  async function run(line: string): Promise<string> {
    if (line.startsWith('kubectl ')) return kubectl.say(...wordsOf(line));
    const [command = '', sign, rest = ''] = line.split(/ ([|>]) /);
    const { status, out, err } = await berth(command);
    expect(status, `${line}\n${out}${err}`).toBe(0);
    if (sign !== undefined) writeFileSync(join(folder, sign === '>' ? rest : 'piped.yaml'), out);
    return sign === '|' ? run(rest.replace(' -f -', ' -f piped.yaml')) : out;
  }

  const linesWith = (words: string) => blockWith(PAGE, 'sh', words).trim().split('\n');
  async function step(words: string): Promise<string> {
    let printed = '';
    for (const line of linesWith(words)) printed += await run(line);
    return printed;
  }

  /** The outcomes of the doctor's checks that are not `ok` or `skipped`, with their mends. */
  async function complaints(): Promise<{ check: string; outcome: string; mend: string }[]> {
    const { out, err } = await berth(`${blockWith(GUIDE, 'sh', 'berth doctor').trim()} --json`);
    expect(out, err).not.toBe('');
    return JSON.parse(out).findings.filter(({ mend }: { mend?: string }) => mend !== undefined);
  }
  return { kubectl, berth, run, step, complaints };
}
