import type { CronTimes } from '../node-scaler/gameservernode/cron-times.ts';
import { exactOverridesAt, targetAt } from '../node-scaler/gameservernode/target.ts';
import { classify } from '../node-scaler/state/node-pool.ts';
import type { ClusterSnapshot, Group } from '../node-scaler/state/observation.ts';
import type { PreparedPool } from '../node-scaler/state/tick-context.ts';
import type { Clock, EpochMs } from '../time.ts';
import type { AgentCluster, ReadPool } from './agent-cluster.ts';
import { haltOf, type SeenGroup } from './group.ts';
import { moveIn } from './move-state.ts';
import type { AgentNode, AgentTables, StoredAgentGroup } from './ports.ts';

export interface AgentPorts {
  readonly cluster: AgentCluster;
  readonly tables: AgentTables;
  readonly clock: Clock;
  readonly times: CronTimes;
}

/** Each pool with those of its groups that this tick works on. */
export function poolsIn(
  { cluster, times }: AgentPorts,
  prepared: readonly PreparedPool[],
  snapshot: ClusterSnapshot,
  now: EpochMs,
): { readonly read: ReadPool; readonly groups: SeenGroup[] }[] {
  return [...cluster.pools].map(([pool, read]) => {
    const groups = cluster.stored.groups.flatMap((stored) => {
      const own = prepared.find(({ name }) => name === stored.declared.name);
      if (!own?.group || stored.declared.pool !== pool) return [];
      return [seenGroup({ ...own, group: own.group, stored }, { snapshot, read, now }, times)];
    });
    return { read, groups };
  });
}

function seenGroup(
  own: PreparedPool & { readonly group: Group; readonly stored: StoredAgentGroup },
  { snapshot, read, now }: { readonly snapshot: ClusterSnapshot; readonly read: ReadPool; readonly now: EpochMs },
  times: CronTimes,
): SeenGroup {
  const { name, spec, group, ledger, memory, stored } = own;
  const pool = classify({ object: name, spec, group, ledger, memory, snapshot, locations: new Map(), now });
  const agents = new Map<string, AgentNode>(read.nodes.map((node) => [node.nodeId, node]));
  const members = pool.nodes.flatMap((one) => {
    const [agent, load] = [agents.get(one.node.name), read.loads.get(one.node.name)];
    return agent && load ? [{ ...one, agent, load, move: moveIn(one.node.annotations) }] : [];
  });
  const fixed = [
    [spec.paused, 'the group is paused'],
    [exactOverridesAt(spec, now).length > 0, 'an override sets the size of the group'],
    [!group.steady, 'AWS is changing the group'],
  ] as const;
  return {
    ...{ stored, spec, memory, group, pool, members },
    halt: haltOf({ stored, spec, memory, members }),
    floor: targetAt(spec, now, times).replicas,
    fixedBecause: fixed.find(([applies]) => applies)?.[1],
  };
}
