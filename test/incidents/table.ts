import { writeFileSync } from 'node:fs';
import type { Watcher } from '../nights/play.ts';
import { INCIDENTS, type Incident, type Scene } from './cases.ts';
import type { Course } from './course.ts';
import { differences } from './differences.ts';
import { OUTAGES, type OutageCase } from './outages/cases.ts';
import { OUTAGE_COLUMNS, playOutageRow } from './outages/row.ts';
import { playScene } from './play.ts';

export const TABLE = new URL('table.md', import.meta.url);

export const CASES = [...INCIDENTS, ...OUTAGES];

const HEAD = `# Passing incidents

\`npm run incidents -- --write\` records this table. [Testing](../../docs/contributing/testing.md#passing-incidents) explains its columns.

## Shortages

| incident | pending | down | evictions | machine minutes | fewer pods | more machines | alarms | warnings |
|---|---|---|---|---|---|---|---|---|
`;

const twins = new Map<Scene, Course>();

/** Plays an incident, and its twin if that has not been played yet. */
export function playRow(one: Incident | OutageCase, watch?: Watcher): Promise<string> {
  return 'outage' in one ? playOutageRow(one, watch) : playShortageRow(one, watch);
}

async function playShortageRow({ name, scene, shortage }: Incident, watch?: Watcher): Promise<string> {
  const twin = twins.get(scene) ?? (await playScene(scene));
  twins.set(scene, twin);
  const course = await playScene(scene, shortage, watch);
  const { moment, evening, night, noons } = course.calendar;
  const fewerPods = differences((at) => twin.stateAt(at).pods - course.stateAt(at).pods, {
    'an hour later': [moment + shortage.minutes + 60],
    'at night': [...evening, night],
    'at noon': noons,
  });
  const moreMachines = differences((at) => course.stateAt(at).machines - twin.stateAt(at).machines, {
    'at night': [night],
    'at noon': noons,
  });
  const lists = [fewerPods, moreMachines, [...course.alarms].sort(), twin.warnings];
  const cells = [name, ...Object.values(course.totals).map(Math.round), ...lists.map((list) => list.join(', ') || '-')];
  return `| ${cells.join(' | ')} |`;
}

export function writeRows(rows: ReadonlyMap<string, string>): void {
  const linesOf = (cases: readonly { name: string }[]) => cases.flatMap(({ name }) => rows.get(name) ?? []).join('\n');
  writeFileSync(TABLE, `${HEAD}${linesOf(INCIDENTS)}\n\n## Outages\n\n${OUTAGE_COLUMNS}${linesOf(OUTAGES)}\n`);
}
