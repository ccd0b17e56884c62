import { mayBeCordoned } from '../../node-scaler/plan/scale-down.ts';
import type { Finding } from '../../node-scaler/state/actions.ts';
import { hasLasted } from '../../node-scaler/state/annotations.ts';
import { taskCountOn } from '../../scheduler/placement/demand.ts';
import { wouldStopLast } from '../../scheduler/reconcile/budget.ts';
import { keyOfNode } from '../../scheduler/state/slot-keys.ts';
import { activeIn, isOutdated, type Member, retryText, type SeenGroup } from '../group.ts';
import { isHealthy, whyBusy } from '../health.ts';
import type { Replicas } from '../load.ts';
import { readRunningReplicas } from '../moves/as-running.ts';
import { keepsApart, type PackedPool, type Proposal, packMove, type Source, sourcesOf } from '../moves/proposal.ts';
import type { Bin } from '../packing.ts';

/** Replaces machines that run an earlier image or agent version. */

export const OUTDATED = 'it runs an earlier image or version';
/** The maximum number of outdated nodes whose tasks one tick tries to place elsewhere. */
const MOST_TRIED = 50;

/**
 * Chooses the next outdated node to replace, and reserves room for its tasks. Nodes with the only replica of a service come
 * last.
 */
export async function proposeReplacement(pool: PackedPool): Promise<Proposal | undefined> {
  const { groups, packing, health, blockers } = pool;
  const replacing = groups.filter(mayReplace);
  const risk = ({ load }: Member): number => Number(load.services.some((one) => wouldStopLast(one)));
  const waiting = sourcesOf(pool)
    .filter(({ seen, member }) => replacing.includes(seen) && isOutdated(seen, member) && mayBeCordoned(member))
    .sort(
      ({ member: a }, { member: b }) =>
        risk(a) - risk(b) || a.load.tasks - b.load.tasks || (a.node.name < b.node.name ? -1 : 1),
    );
  let tried = 0;
  for (const { seen, member } of waiting) {
    const { agent } = member;
    const here = [...(await health.services()).values()].filter(
      (one) => taskCountOn(agent, one.definition.serviceId) > 0,
    );
    const [busy] = here.flatMap((one) => (one.definition.mode === 'replicated' && whyBusy(one)) || []);
    if (busy) blockers.set(member, busy);
    if (busy || packing.isUsed(member) || tried++ >= MOST_TRIED) continue;
    const proposal = packTasks(pool, { seen, member }, await readRunningReplicas(pool, member));
    if (!proposal) continue;
    const globals = here
      .filter((one) => one.definition.mode === 'global' && isHealthy(one, keyOfNode(agent.nodeId)))
      .map(({ definition: { serviceId, template } }) => ({ serviceId, template }));
    return { ...proposal, move: { ...proposal.move, globals } };
  }
  return undefined;
}

/**
 * Reserves room for the tasks of an outdated node. If possible, it avoids nodes that will be replaced too, and does not put
 * all replicas of a service on one node.
 */
function packTasks(pool: PackedPool, source: Source, leaving: readonly Replicas[]): Proposal | undefined {
  const isLasting = ({ seen, member }: Bin): boolean =>
    !seen || !member || !isOutdated(seen, member) || !mayBeCordoned(member);
  const isBest = (bin: Bin, replicas: Replicas): boolean =>
    isLasting(bin) && (replicas.count >= replicas.definition.replicas || keepsApart(bin, replicas));
  const request = { ...source, purpose: 'replace', leaving } as const;
  const proposal =
    packMove(pool, { ...request, accepts: isBest }) ?? packMove(pool, { ...request, accepts: () => true });
  const unfit = !proposal && leaving.find((one) => pool.packing.refusalOf(source.seen, one)?.outcome === 'unfit');
  if (unfit)
    pool.blockers.set(
      source.member,
      `no other node or new machine could run the tasks of ${unfit.definition.serviceId}`,
    );
  return proposal;
}

function mayReplace(seen: SeenGroup): boolean {
  const { group, floor, pool, spec, stored } = seen;
  const hasRoom = group.desired < group.max || activeIn(seen).length + pool.pending > floor;
  // After a deployment that has failed half way, every new machine may be outdated too.
  const startsOutdated = seen.members.some(
    (one) =>
      one.node.ready && isOutdated(seen, one) && hasLasted(stored.declaredAt, spec.joinSeconds, one.node.createdAt),
  );
  return hasRoom && !startsOutdated && !seen.halt;
}

export function haltFindings(seen: SeenGroup): Finding[] {
  if (!seen.halt) return [];
  const message = `Berth has stopped replacing machines with the new image or version, because ${seen.halt.why}. \`berth why SERVICE\` shows the error. Deploy a fix, or ${retryText(seen)}`;
  return [{ reason: 'NewNodesBroken', message }];
}

export function whyStillOutdated({ group, halt }: SeenGroup, blocker: string | undefined): string {
  if (halt) return `${OUTDATED}, but tasks have failed on the new one`;
  if (blocker) return `${OUTDATED}, but ${blocker}`;
  const isFull = group.desired >= group.max;
  return `${OUTDATED}, and ${isFull ? 'maxNodes leaves no room for its replacement' : 'it is waiting to be replaced'}`;
}
