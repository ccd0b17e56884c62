import type { Watcher } from '../../nights/play.ts';
import type { Course } from '../course.ts';
import { differences } from '../differences.ts';
import type { OutageCase } from './cases.ts';
import { type OutageScene, playOutage } from './play.ts';

export const OUTAGE_COLUMNS = `| incident | missing | down | evictions | machine minutes | fewer pods | more machines | lost Jobs | alarms |
|---|---|---|---|---|---|---|---|---|
`;

const twins = new Map<string, Course>();

async function twinOf(scene: OutageScene): Promise<Course> {
  const key = JSON.stringify(scene);
  const twin = twins.get(key) ?? (await playOutage(scene));
  twins.set(key, twin);
  if (twin.lostJobs.length > 0) throw new Error(`the undisturbed twin has lost Jobs: ${twin.lostJobs.join(', ')}`);
  return twin;
}

export async function playOutageRow({ name, scene, outage }: OutageCase, watch?: Watcher): Promise<string> {
  const twin = await twinOf(scene);
  const course = await playOutage(scene, outage, watch);
  const { moment, evening, night, noons } = scene.calendar;
  const end = moment + outage.minutes;
  const fewerPods = differences((at) => twin.stateAt(at).pods - course.stateAt(at).pods, {
    'at the end': [end],
    'an hour later': [end + 60],
    'at night': [...evening, night],
    'at noon': noons,
  });
  const moreMachines = differences((at) => course.stateAt(at).machines - twin.stateAt(at).machines, {
    'at night': [night],
    'at noon': noons,
  });
  const { downMinutes, evictions, machineMinutes } = course.totals;
  const numbers = [course.missingMinutes, downMinutes, evictions, machineMinutes].map(Math.round);
  const lists = [fewerPods, moreMachines, course.lostJobs, [...course.alarms].sort()];
  return `| ${[name, ...numbers, ...lists.map((list) => list.join(', ') || '-')].join(' | ')} |`;
}
