import { failed } from '../node-scaler/registration/plan.ts';
import type { Action, Finding } from '../node-scaler/state/actions.ts';
import type { ClusterSnapshot, ObservedNode } from '../node-scaler/state/observation.ts';
import { answerTo, type PreparedPool } from '../node-scaler/state/tick-context.ts';
import { followMachines, staleMarks } from './machines.ts';
import { followMoves } from './moves/follow.ts';
import { groupOf } from './nodes.ts';
import { type AgentPorts, poolsIn } from './seen-pools.ts';
import { withRealEnd } from './unhealthy.ts';
import { hasLostVolume, lostVolumes, volumesAtRisk } from './volume-findings.ts';

interface CaughtUp {
  readonly snapshot: ClusterSnapshot;
  /** The actions taken and the problems found, by group name. */
  readonly reports: ReadonlyMap<string, { readonly actions: Action[]; readonly findings: Finding[] }>;
}

/**
 * Brings nodes and moves up to date before a tick decides, and returns the snapshot after that. A failure becomes a finding: the tick goes on, and the
 * next one tries again.
 */
export async function catchUp(
  ports: AgentPorts,
  prepared: readonly PreparedPool[],
  first: ClusterSnapshot,
): Promise<CaughtUp> {
  const { cluster, tables, clock } = ports;
  const announced = new Map(first.nodes.map((node) => [node.name, node.announced]));
  const withEnds = (raw: ClusterSnapshot): ClusterSnapshot => ({
    ...raw,
    nodes: raw.nodes.map((one) => {
      const node = { ...one, announced: announced.get(one.name) };
      const [owner, read] = [prepared.find(({ name }) => name === groupOf(node)), cluster.readPoolOf(groupOf(node))];
      return owner && read ? withRealEnd(node, owner, read) : node;
    }),
  });
  const snapshot = withEnds(first);
  const reports = new Map<string, { actions: Action[]; findings: Finding[] }>();
  let hasChanged = false;
  for (const { read, groups } of poolsIn(ports, prepared, snapshot, clock())) {
    for (const seen of groups) {
      const { declared } = seen.stored;
      const own = prepared.find(({ name }) => name === declared.name) as PreparedPool;
      const nodesIn = ({ nodes }: ClusterSnapshot): ObservedNode[] =>
        nodes.filter((node) => groupOf(node) === declared.name);
      const actions: Action[] = [];
      const answers = [
        await answerTo(() => followMoves(tables, seen, read, { now: clock(), report: (one) => actions.push(one) })),
        await answerTo(() =>
          followMachines(tables, { declared, prepared: own, nodes: nodesIn(snapshot), read, now: clock() }),
        ),
      ];
      hasChanged ||= answers.some((answer) => !answer.ok || answer.value);
      const findings = [
        ...answers.flatMap((answer) =>
          answer.ok ? [] : failed(`nodes could not be updated: ${answer.error.message}`),
        ),
        ...lostVolumes(declared.name, cluster.stored.marks, read),
        ...volumesAtRisk(nodesIn(first), read),
      ];
      reports.set(declared.name, { actions, findings });
    }
  }
  const marks = cluster.stored.marks.filter((mark) => !hasLostVolume(mark, cluster.pools.get(mark.pool)));
  const reportToAll = (message: string): void => {
    for (const { findings } of reports.values()) findings.push(failed(message));
  };
  for (const mark of staleMarks(marks, new Set(announced.keys()), clock())) {
    const deleted = await answerTo(() => tables.deleteMark(mark));
    if (!deleted.ok)
      reportToAll(`the record of the removed node ${mark.nodeId} could not be deleted: ${deleted.error.message}`);
  }
  const again = hasChanged ? await answerTo(() => cluster.snapshot()) : undefined;
  if (again && !again.ok) reportToAll(`nodes could not be read again after their update: ${again.error.message}`);
  return { snapshot: again?.ok ? withEnds(again.value) : snapshot, reports };
}
