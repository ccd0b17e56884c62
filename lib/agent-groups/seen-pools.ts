import type { PreparedPool } from '../node-scaler/context/registrations.ts';
import type { CronTimes } from '../node-scaler/gameservernode/cron-times.ts';
import { exactOverridesAt, targetAt } from '../node-scaler/gameservernode/target.ts';
import { classify } from '../node-scaler/state/node-pool.ts';
import type { ClusterSnapshot, Group } from '../node-scaler/state/observation.ts';
import type { Clock, EpochMs } from '../time.ts';
import type { AgentCluster, PoolSnapshot } from './agent-cluster.ts';
import { findReplacementHalt, type ObservedAgentGroup } from './group.ts';
import { moveIn } from './move-state.ts';
import type { AgentNode, AgentTables, StoredAgentGroup } from './ports.ts';

export interface AgentPorts {
  readonly cluster: AgentCluster;
  readonly tables: AgentTables;
  readonly clock: Clock;
  readonly times: CronTimes;
}

/** Each pool with those of its groups that this tick works on. */
export function observePools(
  { cluster, times }: AgentPorts,
  prepared: readonly PreparedPool[],
  snapshot: ClusterSnapshot,
  now: EpochMs,
): { readonly poolSnapshot: PoolSnapshot; readonly groups: ObservedAgentGroup[] }[] {
  return [...cluster.pools].map(([pool, poolSnapshot]) => {
    const groups = cluster.stored.groups.flatMap((stored) => {
      const preparedGroup = prepared.find(({ name }) => name === stored.declared.name);
      if (!preparedGroup?.group || stored.declared.pool !== pool) return [];
      return [
        observeGroup({ ...preparedGroup, group: preparedGroup.group, stored }, { snapshot, poolSnapshot, now }, times),
      ];
    });
    return { poolSnapshot, groups };
  });
}

function observeGroup(
  preparedGroup: PreparedPool & { readonly group: Group; readonly stored: StoredAgentGroup },
  {
    snapshot,
    poolSnapshot,
    now,
  }: { readonly snapshot: ClusterSnapshot; readonly poolSnapshot: PoolSnapshot; readonly now: EpochMs },
  times: CronTimes,
): ObservedAgentGroup {
  const { name, spec, group, ledger, memory, stored } = preparedGroup;
  const pool = classify({ object: name, spec, group, ledger, memory, snapshot, locations: new Map(), now });
  const agents = new Map<string, AgentNode>(poolSnapshot.nodes.map((node) => [node.nodeId, node]));
  const members = pool.nodes.flatMap((poolNode) => {
    const [agent, load] = [agents.get(poolNode.node.name), poolSnapshot.loads.get(poolNode.node.name)];
    return agent && load ? [{ ...poolNode, agent, load, move: moveIn(poolNode.node.annotations) }] : [];
  });
  const fixed = [
    [spec.paused, 'the group is paused'],
    [exactOverridesAt(spec, now).length > 0, 'an override sets the size of the group'],
    [!group.steady, 'AWS is changing the group'],
  ] as const;
  return {
    ...{ stored, spec, memory, group, pool, members },
    halt: findReplacementHalt({ stored, spec, memory, members }),
    floor: targetAt(spec, now, times).replicas,
    fixedBecause: fixed.find(([applies]) => applies)?.[1],
  };
}
