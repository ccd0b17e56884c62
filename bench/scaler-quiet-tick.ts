import { cronTimes } from '../lib/cron/croner.ts';
import { groupBy } from '../lib/group-by.ts';
import type { CronTimes } from '../lib/node-scaler/gameservernode/cron-times.ts';
import { reconcilePools } from '../lib/node-scaler/reconcile-pools.ts';
import type { ObjectOutcome } from '../lib/node-scaler/report/accept.ts';
import type { ClusterSnapshot } from '../lib/node-scaler/state/observation.ts';
import type { Cluster, Provider } from '../lib/node-scaler/state/ports.ts';
import { aGroup, ago, NOW } from '../test/beds/scaler-plain.ts';

export interface QuietTick {
  /** The least CPU time of all runs, in microseconds. */
  readonly cpu: number;
  /** How often a tick has looked for the start of a window. */
  readonly cronSearches: number;
  readonly outcomes: readonly ObjectOutcome[];
}

/**
 * Runs ticks in memory, each on the same cluster. `specs` has the objects by name.
 * @param moreCalls makes the calls that a tick needs besides the reads of nodes and pods
 */
export async function measureQuietTick(
  specs: Readonly<Record<string, object>>,
  { nodes, pods }: Pick<ClusterSnapshot, 'nodes' | 'pods'>,
  runs = 5,
  moreCalls: () => Partial<Cluster> = () => ({}),
): Promise<QuietTick> {
  const byName = new Map(nodes.map((node) => [node.name, node]));
  const residents = groupBy(pods, ({ nodeName }) => nodeName);
  const group = aGroup([...byName.keys()], { max: 10_000 });
  const cluster: Partial<Cluster> = {
    snapshot: async () => ({ nodes, pods, gameServers: [] }),
    readNode: async (name) => byName.get(name),
    podsOn: async (name) => residents.get(name) ?? [],
    listGameServers: async () => [],
  };
  const provider: Partial<Provider> = {
    capabilities: { changesSize: true },
    validate: async () => ({ problems: [], warnings: [] }),
    describe: async () => group,
    inspect: async () => group,
  };
  const objects = Object.entries(specs).map(([name, spec]) => ({ name, spec, createdAt: ago(600) }));
  const measured: QuietTick[] = [];
  for (let run = 0; run < runs; run++) {
    let cronSearches = 0;
    const last: CronTimes['last'] = (...all) => {
      cronSearches += 1;
      return cronTimes.last(...all);
    };
    const begin = process.cpuUsage();
    const outcomes = await reconcilePools(objects, {
      cluster: { ...cluster, ...moreCalls() } as Cluster,
      portsOf: () => ({
        ledger: { read: async () => ({ version: 1, pendingDeletions: [] }), write: async (ledger) => ledger },
        provider: () => provider as Provider,
      }),
      times: { ...cronTimes, last },
      clock: () => NOW,
      deadline: ago(-1),
    });
    measured.push({ cpu: process.cpuUsage(begin).user, cronSearches, outcomes });
  }
  return measured.reduce((a, b) => (b.cpu < a.cpu ? b : a));
}
