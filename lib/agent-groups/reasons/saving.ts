import { sha256 } from '../../hash.ts';
import { mayBeCordoned } from '../../node-scaler/plan/scale-down.ts';
import { wastesGpu } from '../../scheduler/placement/cost.ts';
import { wouldStopLast } from '../../scheduler/reconcile/budget.ts';
import { byCost, isSmaller } from '../cost.ts';
import { activeIn, comingMachines, type Member, type SeenGroup, type SeenPool } from '../group.ts';
import { isSized, type Replicas } from '../load.ts';
import { sizedReplicas } from '../moves/as-running.ts';
import {
  keepsApart,
  type PackedPool,
  type Proposal,
  packMove,
  type Source,
  sourcesOf,
  whyNotMoved,
} from '../moves/proposal.ts';
import { freeShare } from '../nodes.ts';
import type { Bin } from '../packing.ts';
import { domainsOf } from './spreading.ts';

/** Consolidation: removes a machine whose tasks fit on the other nodes, or on one smaller machine. */

/** The maximum number of nodes whose tasks one tick tries to place elsewhere. */
const MOST_TRIED = 10;

/** Returns why a node is not drained for consolidation, even if its tasks would fit elsewhere. */
export function whyNotDrained({ load }: Member): string | undefined {
  if (load.data !== undefined) return `it holds ${load.data}`;
  if (load.jobs > 0) return 'a job is running on it';
  if (load.foreign > 0) return 'tasks of another worker are running on it';
  const unsized = load.services.find((replicas) => !isSized(replicas));
  return unsized && `${unsized.definition.serviceId} has no reservations, so it is not known whether it fits elsewhere`;
}

/**
 * Chooses one node to remove, and reserves room for its tasks elsewhere. The health of services is read only if there is
 * such room.
 */
export async function proposeSaving(pool: PackedPool): Promise<Proposal | undefined> {
  const { packing, blockers } = pool;
  let [tried, knowsHealth] = [0, false];
  for (const source of candidatesOf(pool)) {
    let blocker = knowsHealth ? await whyNotSaved(pool, source) : undefined;
    if (!blocker) {
      if (tried++ >= MOST_TRIED) break;
      const undo = packing.mark();
      const proposal = packTasks(pool, source, await sizedReplicas(pool, source.member));
      blocker = proposal && (await whyNotSaved(pool, source));
      if (proposal && !blocker) return proposal;
      undo();
    }
    if (blocker) blockers.set(source.member, blocker);
    knowsHealth ||= blocker !== undefined;
  }
  return undefined;
}

function wasIdle({ seen, member }: Source): boolean {
  return seen.memory?.demand?.idle.some(({ node }) => node === member.node.name) === true;
}

/**
 * Returns why the services on a node prevent its removal. On a node that was idle, replicas that repeatedly fail to start do
 * not count, or they would keep every node that they are tried on.
 */
async function whyNotSaved(pool: PackedPool, source: Source): Promise<string | undefined> {
  const { load, agent } = source.member;
  const blocker = await whyNotMoved(pool, load.services);
  if (!blocker || !wasIdle(source)) return blocker;
  const failing = (await pool.health.liveTasksOn(agent.nodeId)).filter(
    ({ state, failures }) => failures > 1 && state !== 'running',
  );
  const mayServe = ({ definition, count }: Replicas): boolean =>
    failing.filter((one) => one.serviceId === definition.serviceId).length < count;
  return whyNotMoved(pool, load.services.filter(mayServe));
}

/**
 * Returns the nodes that consolidation could remove: first the one that the last tick chose, then the most expensive, then
 * the emptiest. Nodes with a service's only replica come last.
 */
function candidatesOf(pool: PackedPool): Source[] {
  const { groups, packing } = pool;
  const state = stateOfWork(pool);
  const isBusy = (seen: SeenGroup): boolean =>
    (['node', 'draining'] as const).some((kind) => packing.usedBins(seen, kind)[0]);
  if (groups.some((seen) => isBusy(seen) || seen.memory?.demand?.failedDrain === state)) return [];
  // A growing group does not shrink. Other groups still may, because it can wait for machines for hours.
  const isGrowing = (seen: SeenGroup): boolean => comingMachines(seen) + packing.usedBins(seen, 'machine').length > 0;
  const staying = (seen: SeenGroup): number =>
    activeIn(seen).filter((one) => one.load.tasks > 0 || !mayBeCordoned(one)).length;
  const shrinking = groups.filter((seen) => !seen.fixedBecause && staying(seen) > seen.floor && !isGrowing(seen));
  const rank = (source: Source): number =>
    wasIdle(source) ? -1 : Number(source.member.load.services.some((one) => wouldStopLast(one)));
  return sourcesOf(pool)
    .filter(
      ({ seen, member }) =>
        shrinking.includes(seen) && member.load.tasks > 0 && mayBeCordoned(member) && !whyNotDrained(member),
    )
    .sort(
      (a, b) => rank(a) - rank(b) || byCost(b.seen, a.seen) || freeShare(b.member.agent) - freeShare(a.member.agent),
    );
}

/**
 * Reserves room for a node's tasks such that the pool gets cheaper. If it returns undefined, the caller must undo the
 * reservations.
 */
function packTasks(pool: PackedPool, source: Source, leaving: readonly Replicas[]): Proposal | undefined {
  const atFloor = pool.groups.filter((seen) => activeIn(seen).length <= seen.floor);
  const staysAnyway = ({ seen, member }: Bin): boolean =>
    !seen || (member !== undefined && (atFloor.includes(seen) || !mayBeCordoned(member)));
  const isExtra = (bin: Bin): boolean => !staysAnyway(bin) && !bin.member?.load.tasks;
  const costsLess = (bin: Bin, { template }: Replicas): boolean => {
    const { seen, member, node } = bin;
    if (!seen || staysAnyway(bin)) return true;
    if (isExtra(bin)) return isSmaller(seen, source.seen) && seen.group.shortage === undefined;
    // Avoid a more expensive machine that runs only jobs, because it would be removed when they end.
    return byCost(seen, source.seen) <= 0 || (!wastesGpu(node, template) && Boolean(member?.load.services.length));
  };
  const accepts = (bin: Bin, replicas: Replicas): boolean => {
    const wasTogether = isExtra(bin) && replicas.count >= replicas.definition.replicas;
    return bin.kind !== 'draining' && costsLess(bin, replicas) && (wasTogether || keepsApart(bin, replicas));
  };
  const proposal = packMove(pool, { ...source, purpose: 'save', leaving, accepts });
  if (!proposal || new Set(proposal.bins.filter(isExtra)).size > 1) return undefined;
  const after = [
    ...pool.nodes.filter((node) => node !== source.member.agent),
    ...proposal.bins.map(({ node }) => node),
  ];
  const losesSpread = ({ definition }: Replicas): boolean =>
    domainsOf(definition, after).size < Math.min(2, domainsOf(definition, pool.nodes).size);
  return leaving.some(losesSpread) ? undefined : proposal;
}

/**
 * Returns a hash of the services' versions and the nodes' job counts. A drain that found no room is not retried until it
 * changes.
 */
export function stateOfWork({ work, groups }: SeenPool): string {
  const members = groups.flatMap((seen) => seen.members);
  const fixed = members.map(({ node, load }) => `${node.name} ${load.jobs + load.foreign}`).sort();
  return sha256(JSON.stringify([work.definitions.map(({ version }) => version), fixed])).toString('hex', 0, 8);
}
