import { type App, each, group, type Night } from '../night.ts';
import { DB, IDLE_RUNNER, JOB, MADE_UP, TRAINING } from './apps.ts';

/** One workload of each kind that the choice of nodes tells apart. All work outlasts `drainJobsSeconds`. */
const RIVALS: readonly App[] = [
  { name: 'shop', cpu: 1000 },
  { name: 'api', cpu: 1000, priority: 1000 },
  DB,
  { name: 'pay', minAvailable: 1 },
  { name: 'celery', graceSeconds: 1800, stopSeconds: 1800 },
  { ...JOB, work: [10, 90] },
  TRAINING,
  { ...IDLE_RUNNER, name: 'build', work: [10, 90] },
  { ...IDLE_RUNNER, cpu: 3000 },
];

/** Two nodes shrink to one, so each row shows which of two workloads has to give way. */
export const PAIRS: readonly Night[] = RIVALS.flatMap((first, index) =>
  RIVALS.slice(index + 1).map((second) => ({
    name: `pair-${first.name}-${second.name}`,
    source: MADE_UP,
    groups: { workers: group(2, 1) },
    apps: [
      { name: 'web', on: each(2), cpu: 100 },
      { ...first, on: [0] },
      { ...second, on: [1] },
    ],
  })),
);
