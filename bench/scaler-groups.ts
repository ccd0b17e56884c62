import { clock, count, type Measure } from './figure.ts';
import { measureQuietTick, type QuietTick } from './scaler-quiet-tick.ts';

/** Compares a tick over 100 groups with one over 10. Four of five sleep, and the others may grow for pods. */
export async function manyGroups(runs?: number): Promise<Measure[]> {
  const [many, few] = [await tickOver(100, runs), await tickOver(10, runs)];
  const what = 'for each group at night, with 100 groups against 10';
  return [
    count(`cron searches ${what}`, many.cronSearches / few.cronSearches / 10, { unit: 'times', atMost: 1 }),
    clock(`CPU time ${what}`, many.cpu / few.cpu / 10, { unit: 'times', atMost: 1.5 }),
  ];
}

async function tickOver(groups: number, runs: number | undefined): Promise<QuietTick> {
  const specs = Array.from({ length: groups }, (_, at) => {
    const hours = { name: 'day', days: 'Mon-Fri', from: '08:00', to: '19:00', maxReplicas: 10 };
    const place = at % 5 === 0 ? { timezone: 'Europe/Berlin', replicas: 0 } : { timezone: 'Asia/Tokyo', replicas: 3 };
    const name = `team-${at}`;
    return [name, { replicas: 0, provider: 'eks', config: { nodegroup: name }, schedules: [{ ...hours, ...place }] }];
  });
  const tick = await measureQuietTick(Object.fromEntries(specs), { nodes: [], pods: [] }, runs);
  if (tick.outcomes.some(({ status }) => status.effectiveTarget !== 0)) throw new Error('a group is not at 0');
  return tick;
}
