import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { NIGHTS } from './cases/all.ts';
import type { Played } from './play.ts';

const FILE = new URL('table.md', import.meta.url);

const HEAD = `# Ordinary nights

\`npm run nights -- --write\` records this table. [Testing](../../docs/contributing/testing.md#ordinary-nights) explains its columns.

| night | machines | minutes | machine minutes | evictions | harm | alarms | warnings |
|---|---|---|---|---|---|---|---|
`;

export function rowOf(name: string, played: Played): string {
  const { day, night, floor } = played.machines;
  const machines = `${day} → ${night}${night === floor ? '' : `, not ${floor}`}`;
  const numbers = [night < day ? played.minutes : '-', played.machineMinutes, played.evictions];
  const lists = [played.harm, played.alarms, played.warnings].map((items) => items.join(', ') || '-');
  return `| ${[name, machines, ...numbers, ...lists].join(' | ')} |`;
}

/** The recorded rows by the names of their nights. */
export function readRows(file = FILE): Map<string, string> {
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split(/\r?\n/) : [];
  const rows = lines.filter((line, at) => line.startsWith('| ') && !lines[at + 1]?.startsWith('|---'));
  return new Map(rows.map((row) => [row.split(' ')[1] ?? '', row]));
}

/** Leaves out the rows of nights that no longer exist. */
export function writeRows(rows: ReadonlyMap<string, string>): void {
  writeFileSync(FILE, `${HEAD}${NIGHTS.flatMap(({ name }) => rows.get(name) ?? []).join('\n')}\n`);
}
