import type { PreparedPool } from '../node-scaler/context/registrations.ts';
import { tryCall } from '../node-scaler/context/tick-context.ts';
import { registrationFailure } from '../node-scaler/registration/plan.ts';
import type { Action, Finding } from '../node-scaler/state/actions.ts';
import type { ClusterSnapshot, ObservedNode } from '../node-scaler/state/observation.ts';
import { findStaleAnnotationRecords, syncNodesWithMachines } from './machines.ts';
import { advanceMoves } from './moves/follow.ts';
import { groupOf } from './nodes.ts';
import { type AgentPorts, observePools } from './seen-pools.ts';
import { withEffectiveNotice } from './unhealthy.ts';
import { hasLostVolume, lostVolumes, volumesAtRisk } from './volume-findings.ts';

interface SyncResult {
  readonly snapshot: ClusterSnapshot;
  /** The actions taken and the problems found, by group name. */
  readonly reports: ReadonlyMap<string, { readonly actions: Action[]; readonly findings: Finding[] }>;
}

/**
 * Brings nodes and moves up to date before a tick decides, and returns the snapshot after that. A failure becomes a finding: the tick goes on, and the
 * next one tries again.
 */
export async function syncNodesAndMoves(
  ports: AgentPorts,
  prepared: readonly PreparedPool[],
  firstSnapshot: ClusterSnapshot,
): Promise<SyncResult> {
  const { cluster, tables, clock } = ports;
  const announced = new Map(firstSnapshot.nodes.map((node) => [node.name, node.announced]));
  const withEffectiveNotices = (raw: ClusterSnapshot): ClusterSnapshot => ({
    ...raw,
    nodes: raw.nodes.map((observed) => {
      const node = { ...observed, announced: announced.get(observed.name) };
      const [owner, poolSnapshot] = [
        prepared.find(({ name }) => name === groupOf(node)),
        cluster.poolSnapshotOf(groupOf(node)),
      ];
      return owner && poolSnapshot ? withEffectiveNotice(node, owner, poolSnapshot) : node;
    }),
  });
  const snapshot = withEffectiveNotices(firstSnapshot);
  const reports = new Map<string, { actions: Action[]; findings: Finding[] }>();
  let hasChanged = false;
  for (const { poolSnapshot, groups } of observePools(ports, prepared, snapshot, clock())) {
    for (const agentGroup of groups) {
      const { declared } = agentGroup.stored;
      const preparedGroup = prepared.find(({ name }) => name === declared.name) as PreparedPool;
      const nodesIn = ({ nodes }: ClusterSnapshot): ObservedNode[] =>
        nodes.filter((node) => groupOf(node) === declared.name);
      const actions: Action[] = [];
      const results = [
        await tryCall(() =>
          advanceMoves(tables, agentGroup, poolSnapshot, { now: clock(), report: (action) => actions.push(action) }),
        ),
        await tryCall(() =>
          syncNodesWithMachines(tables, {
            declared,
            prepared: preparedGroup,
            nodes: nodesIn(snapshot),
            poolSnapshot,
            now: clock(),
          }),
        ),
      ];
      hasChanged ||= results.some((result) => !result.ok || result.value);
      const findings = [
        ...results.flatMap((result) =>
          result.ok ? [] : registrationFailure(`nodes could not be updated: ${result.error.message}`),
        ),
        ...lostVolumes(declared.name, cluster.stored.marks, poolSnapshot),
        ...volumesAtRisk(nodesIn(firstSnapshot), poolSnapshot),
      ];
      reports.set(declared.name, { actions, findings });
    }
  }
  const marks = cluster.stored.marks.filter((mark) => !hasLostVolume(mark, cluster.pools.get(mark.pool)));
  const reportToAll = (message: string): void => {
    for (const { findings } of reports.values()) findings.push(registrationFailure(message));
  };
  for (const mark of findStaleAnnotationRecords(marks, new Set(announced.keys()), clock())) {
    const deleted = await tryCall(() => tables.deleteMark(mark));
    if (!deleted.ok)
      reportToAll(`the record of the removed node ${mark.nodeId} could not be deleted: ${deleted.error.message}`);
  }
  const secondSnapshot = hasChanged ? await tryCall(() => cluster.snapshot()) : undefined;
  if (secondSnapshot && !secondSnapshot.ok)
    reportToAll(`nodes could not be read again after their update: ${secondSnapshot.error.message}`);
  return { snapshot: secondSnapshot?.ok ? withEffectiveNotices(secondSnapshot.value) : snapshot, reports };
}
