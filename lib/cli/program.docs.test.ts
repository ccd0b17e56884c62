import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { berthCommand } from '../../test/support/command.ts';
import { checkPlan } from '../plan-applier/check-plan.ts';

const DOCS = new URL('../../docs/', import.meta.url);
const read = (name: string) => readFileSync(new URL(name, DOCS), 'utf8');
const pages = readdirSync(DOCS, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.md'));

/** The lines of the pages that are a command of berth, without their comments. */
const commands = pages
  .flatMap((name) => read(name).split('\n'))
  .flatMap((line) => (line.startsWith('berth ') ? line.split(' | ') : []))
  .filter((line) => line.startsWith('berth '))
  .map((line) => (line.split(' #')[0] ?? '').trim());

/** The commands that stand outside of lib, so that only the program as a whole has them. */
const TOOLS = ['up', 'demo', 'init'];
const BIN = fileURLToPath(new URL('../../bin/berth.mjs', import.meta.url));

async function helpOf(path: readonly string[]): Promise<string> {
  const words = [...path, '--help'];
  if (TOOLS.includes(path[0] ?? '')) return (await promisify(execFile)(process.execPath, [BIN, ...words])).stdout;
  const { status, out } = await berthCommand({}, words);
  expect(status).toBe(0);
  return out;
}

describe('the pages of docs', () => {
  const helps = new Map<string, string>();

  it('show commands of berth', () => {
    expect(commands.length).toBeGreaterThan(20);
  });

  it.each([...new Set(commands)])('show only commands and options that exist: %s', async (command) => {
    const words = command.split(' ').slice(1);
    const options = words.filter((word) => word.startsWith('--'));
    const [first = ''] = words;
    const length = first.startsWith('-')
      ? 0
      : [
            ...TOOLS,
            'status',
            'apply',
            'audit',
            'sweep',
            'snapshot',
            'why',
            'logs',
            'events',
            'env',
            'doctor',
            'completion',
          ].includes(first) || words[1]?.startsWith('--')
        ? 1
        : 2;
    const path = words.slice(0, length).map((word) => (word === 'ls' ? 'list' : word));
    const out = helps.get(path.join(' ')) ?? (await helpOf(path));
    helps.set(path.join(' '), out);
    expect(out).toMatch(new RegExp(`^Usage: ${['berth', ...path].join(' ')}[ |]`));
    for (const option of options) expect(out).toContain(option);
  });

  it('show manifests, which the built command can read too', async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [BIN, 'scaler', 'manifests', '--json']);
    const kinds = JSON.parse(stdout).items.map(({ kind }: { kind: string }) => kind);
    expect(kinds).toEqual(expect.arrayContaining(['CustomResourceDefinition', 'ClusterRoleBinding', 'FlowSchema']));
  });

  it('show a plan that is valid', () => {
    const plans = [...read('workers.md').matchAll(/```json\n(.*?)```/gs)].map(([, json]) => JSON.parse(json ?? ''));
    expect(plans).toHaveLength(1);
    for (const plan of plans) expect(checkPlan(plan)).toHaveProperty('plan');
    const [, capacity = ''] = /registerNode\(.*capacity: \{(.*?)\}/.exec(read('workers.md')) ?? [];
    expect(Object.keys(plans[0].placements[0].resources).filter((name) => !capacity.includes(`${name}:`))).toEqual([]);
  });
});
