import { writeFileSync } from 'node:fs';
import type { Watcher } from '../nights/play.ts';
import { INCIDENTS, type Incident, type Scene } from './cases.ts';
import type { Course } from './course.ts';
import { playScene } from './play.ts';

export const TABLE = new URL('table.md', import.meta.url);

const HEAD = `# Passing incidents

\`npm run incidents -- --write\` records this table. [Testing](../../docs/contributing/testing.md#passing-incidents) explains its columns.

| incident | pending | down | evictions | machine minutes | fewer pods | more machines | alarms | warnings |
|---|---|---|---|---|---|---|---|---|
`;

const twins = new Map<Scene, Course>();

/** Plays an incident, and its twin if that has not been played yet. */
export async function playRow({ name, scene, shortage }: Incident, watch?: Watcher): Promise<string> {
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

function differences(differenceAt: (minute: number) => number, times: Record<string, readonly number[]>): string[] {
  return Object.entries(times).flatMap(([when, minutes]) => {
    const most = Math.max(...minutes.map(differenceAt));
    return most > 0 ? [`${most} ${when}`] : [];
  });
}

export function writeRows(rows: ReadonlyMap<string, string>): void {
  writeFileSync(TABLE, `${HEAD}${INCIDENTS.flatMap(({ name }) => rows.get(name) ?? []).join('\n')}\n`);
}
