import { canonicalJson } from '../../hash.ts';
import { NOTHING, type PartialPlan, type PlannedAction } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import { instanceOf } from '../state/membership.ts';
import { type GroupNodes, isAnnounced, lifeOf, liveMachines, nodesOf } from '../state/node-pool.ts';
import type { Group, Ledger, PoolState } from '../state/observation.ts';
import { type SessionRules, sessionsOn } from '../state/sessions.ts';
import { attempt, mayBegin, remember, type TickContext } from '../state/tick-context.ts';
import { crowdedMachines, mayRebalance, scalingGroupsOf, surplusOf, withoutMachines } from '../state/zones.ts';

/**
 * Scale-in protection keeps Auto Scaling from ending a machine to balance its zones. The scaler protects
 *
 * - all machines of a group whose zones its own removals leave uneven, since a session may begin on any of them;
 * - the machines with sessions while a group may rebalance for another reason, and always with `protectFromScaleIn: true`.
 */

type Protect = Extract<PlannedAction, { kind: 'protect' }>;

/** Sets the protection that is missing, and ends the scaler's own where it is no longer needed. */
export function planProtection(poolState: PoolState, pool: GroupNodes, target: number): PartialPlan {
  const { spec, group, ledger, snapshot } = poolState;
  if (group === undefined) return NOTHING;
  const groups = scalingGroupsOf(group);
  const isFlagged = ledger.unbalanced === true && spec.protectFromScaleIn !== false;
  const uneven = groups.filter((one) => isFlagged && isUneven(one, ledger, pool));
  const held = uneven.filter(({ steady }) => steady);
  const own = new Set(ledger.protectedMachines);
  const busy = new Set(pool.nodes.flatMap((one) => (sessionsOn(one) > 0 && one.instance) || []));
  const wantedIn = (one: Group): string[] => {
    if (held.includes(one)) return allButSurplus(one, busy, pool, target);
    if (!(spec.protectFromScaleIn ?? mayRebalance(one))) return [];
    return liveMachines(one).filter((instance) => busy.has(instance));
  };
  const wanted = new Set(groups.flatMap(wantedIn));
  // Auto Scaling rejects the whole request for one instance that is starting or ending.
  const isInService = (instance: string) => group.instances.get(instance) === 'InService';
  // A group that changes as a whole waits for protected machines, so only sessions keep their protection.
  const isChanging = groups.some(({ steady }) => !steady);
  const mayBeBusy = (instance: string) =>
    ((isChanging || poolState.deleting === true) && busy.has(instance)) || snapshot.tasksUnknown === true;
  // A group with too many machines ends one as soon as it is released, with any session that has just begun on it.
  const shrinking = isChanging ? [] : groups.filter((one) => surplusOf(one) > 0);
  const needed = new Set(shrinking.flatMap((one) => allButSurplus(one, busy, pool, target)));
  const isKept = (instance: string) =>
    wanted.has(instance) || (spec.protectFromScaleIn !== false && (mayBeBusy(instance) || needed.has(instance)));
  const mayAdd = !poolState.deleting && (group.steady || group.updating === true);
  const add = [...wanted].filter((one) => mayAdd && isInService(one) && !group.protectedInstances?.has(one));
  const remove = [...own].filter((instance) => isInService(instance) && !isKept(instance));
  const gone = goneMachines(poolState, group);
  // The zones of a group that changes say nothing about those that it will have.
  const unbalanced = uneven.length > 0 || (isFlagged && groups.some(({ steady }) => !steady));
  const isSame = add.length + remove.length + gone.length === 0 && unbalanced === (ledger.unbalanced === true);
  if (isSame && hasRules(poolState)) return NOTHING;
  return { planned: [{ kind: 'protect', add, remove, gone, unbalanced }], findings: [] };
}

/** Changes only the ledger: the object may be deleted during a pause, and its machines are then judged by these rules. */
export function planSessionRules(poolState: PoolState): PartialPlan {
  const { group, ledger } = poolState;
  if (group === undefined) return NOTHING;
  const gone = goneMachines(poolState, group);
  if (gone.length === 0 && hasRules(poolState)) return NOTHING;
  const unbalanced = ledger.unbalanced === true;
  return { planned: [{ kind: 'protect', add: [], remove: [], gone, unbalanced }], findings: [] };
}

function hasRules(poolState: PoolState): boolean {
  const { protectedMachines = [], sessionRules = {} } = poolState.ledger;
  if (protectedMachines.length === 0) return true;
  return canonicalJson(sessionRules) === canonicalJson(rulesOf(poolState, protectedMachines) ?? {});
}

/** The protected machines that have ended. One that still runs outside the group is left to `releaseLeftMachines`. */
function goneMachines({ ledger: { protectedMachines = [] }, snapshot }: PoolState, { instances }: Group): string[] {
  if (protectedMachines.length === 0) return [];
  const running = new Set(snapshot.nodes.filter(({ ready }) => ready).map(instanceOf));
  return protectedMachines.filter((instance) =>
    instances.has(instance) ? lifeOf(instances.get(instance)) === 'leaving' : !running.has(instance),
  );
}

/** True if the zones of `group` are uneven, or will be when its drains are over. */
function isUneven(group: Group, ledger: Ledger, { nodes }: GroupNodes): boolean {
  const draining = nodes.flatMap(({ ours, instance }) => (ours && instance) || []);
  return crowdedMachines(group, new Set([...intendedEnds(ledger), ...draining])).length > 0;
}

function intendedEnds({ pendingDeletions }: Ledger): string[] {
  return pendingDeletions.flatMap(({ instance }) => instance ?? []);
}

/**
 * A group that has too many machines needs as many to end. It gets those without a session that matter least, and none
 * that the pool needs for `target`.
 */
function allButSurplus(group: Group, busy: ReadonlySet<string>, pool: GroupNodes, target: number): string[] {
  const { nodes } = pool;
  const live = liveMachines(group);
  const surplus = surplusOf(group);
  if (surplus === 0) return live;
  const active = new Set(nodes.flatMap((one) => (one.class === 'active' && one.instance) || []));
  const worth = (instance: string) =>
    2 * Number(group.protectedInstances?.has(instance) === true) + Number(active.has(instance));
  const idle = live.filter((instance) => !busy.has(instance)).sort((a, b) => worth(a) - worth(b));
  const announced = new Set(nodes.filter(isAnnounced).map(({ instance }) => instance));
  const excess = nodesOf(pool, 'active').length - target;
  const unneeded = new Set(idle.filter((instance) => active.has(instance)).slice(0, Math.max(0, excess)));
  // Below the target, a node that joins or drains may be the next to take games.
  const mayEnd = (one: string) => (active.has(one) ? unneeded.has(one) : excess >= 0 || announced.has(one));
  const spared = new Set(idle.filter(mayEnd).slice(0, surplus));
  return live.filter((instance) => !spared.has(instance));
}

/** True if machines are protected that an update by EKS would wait for. Only EKS shows that one has begun. */
export function watchesForUpdate({ spec, ledger }: PoolState): boolean {
  return spec.provider === 'eks' && ledger.unbalanced === true;
}

/**
 * Protects the other machines of the group if the end of `instance` leaves its zones uneven. False if they are not all
 * protected: the machine must then stay for now.
 */
export async function protectBeforeEnd(context: TickContext, node: string, instance = ''): Promise<boolean> {
  const planned = scalingGroupsOf(context.group).find((one) => one.zones && liveMachines(one).includes(instance));
  if (planned === undefined || context.spec.protectFromScaleIn === false) return true;
  const ended = context.actions.flatMap((one) => (one.kind === 'machine-ended' && one.instance) || []);
  const group = withoutMachines(planned, new Set([...ended, instance]));
  const crowded = crowdedMachines(group, new Set(intendedEnds(context.ledger)));
  if (crowded.length === 0) return true;
  const hold = (what: string, overdue: boolean) => {
    context.waits.set(node, {
      what: `terminating it would make Auto Scaling rebalance the zones, and ${what}`,
      overdue,
    });
    return false;
  };
  const isProtected = protectedNow(context, group);
  const isInService = (one: string) => group.instances.get(one) === 'InService';
  const starting = crowded.filter((one) => !isInService(one) && !isProtected.has(one));
  if (starting.length > 0) {
    const stuck = starting.find((one) => isStuck(context, one));
    return hold(`machine ${stuck ?? starting[0]} cannot be protected until it is in service`, stuck !== undefined);
  }
  const busy = new Set(context.pool.nodes.flatMap((one) => (sessionsOn(one) > 0 && one.instance) || []));
  // After an order of this tick, the group no longer has the surplus that the plan saw.
  const hasGrown = context.actions.some(({ kind }) => kind === 'increased');
  const staying = hasGrown ? liveMachines(group) : allButSurplus(group, busy, context.pool, 0);
  const add = staying.filter((one) => isInService(one) && !isProtected.has(one));
  if (add.length === 0 && context.ledger.unbalanced) return true;
  // After one failure, the other removals of the tick do not try again.
  const failure = () => context.errors.find(({ operation }) => operation === 'protect');
  if (failure() === undefined && (await addProtection(context, add, true))) return true;
  const message = failure()?.message;
  return message !== undefined && hold(`the other machines could not be protected from scale-in: ${message}`, true);
}

/** True if a machine that is still starting has been known for `joinSeconds`, by its node or as one without a node. */
function isStuck({ pool, ledger, spec, clock }: TickContext, machine: string): boolean {
  const since =
    pool.nodes.find(({ instance }) => instance === machine)?.node.createdAt ??
    ledger.unjoined?.find(({ instance }) => instance === machine)?.since;
  return since !== undefined && hasLasted(since, spec.joinSeconds, clock());
}

function protectedNow({ actions }: TickContext, group: Group): ReadonlySet<string> {
  const now = new Set(group.protectedInstances);
  for (const action of actions) {
    if (action.kind === 'protected') for (const instance of action.instances) now.add(instance);
    if (action.kind === 'unprotected') for (const instance of action.instances) now.delete(instance);
  }
  return now;
}

/** A machine is in the ledger before it is protected and until it no longer is, so a tick that dies leaves none behind. */
export async function protect(context: TickContext, { add, remove, gone, unbalanced }: Protect): Promise<void> {
  // An earlier action of this tick has changed the zones, so the plan is out of date. The next tick makes a new one.
  if (context.actions.some(({ kind }) => kind === 'machine-ended' || kind === 'protected')) return;
  if (add.length > 0 && !(await addProtection(context, add, unbalanced))) return;
  const over = new Set([...gone, ...((await setProtection(context, 'unprotected', remove)) ? remove : [])]);
  if ((add.length > 0 && over.size === 0) || !mayBegin(context, 'ledger')) return;
  const kept = (context.ledger.protectedMachines ?? []).filter((instance) => !over.has(instance));
  await remember(context, (ledger) => withProtection(ledger, kept, rulesOf(context, kept), unbalanced));
}

async function addProtection(context: TickContext, add: readonly string[], unbalanced: boolean): Promise<boolean> {
  if (!mayBegin(context, 'protect')) return false;
  const all = [...new Set([...(context.ledger.protectedMachines ?? []), ...add])];
  const recorded = await remember(context, (ledger) => withProtection(ledger, all, rulesOf(context, all), unbalanced));
  return recorded && setProtection(context, 'protected', add);
}

async function setProtection(
  context: TickContext,
  kind: 'protected' | 'unprotected',
  instances: readonly string[],
): Promise<boolean> {
  if (instances.length === 0) return true;
  if (!mayBegin(context, 'protect')) return false;
  const { ok } = await attempt(context, 'protect', context.object, async () =>
    context.provider.protect?.(instances, kind === 'protected'),
  );
  if (ok) context.actions.push({ kind, instances });
  return ok;
}

/** The ledger with exactly these protected machines. */
export function withProtection(
  { protectedMachines: _, sessionRules: __, unbalanced: ___, keptProtected = [], ...rest }: Ledger,
  protectedMachines: readonly string[],
  sessionRules: SessionRules | undefined,
  unbalanced: boolean,
): Ledger {
  const stillKept = keptProtected
    .map(({ group, instances }) => ({ group, instances: instances.filter((one) => protectedMachines.includes(one)) }))
    .filter(({ instances }) => instances.length > 0);
  return {
    ...rest,
    ...(stillKept.length > 0 && { keptProtected: stillKept }),
    ...(protectedMachines.length > 0 && { protectedMachines, ...(sessionRules && { sessionRules }) }),
    ...(unbalanced && { unbalanced }),
  };
}

/** The machines of a group that the object has left are still judged by the rules that it had then, if they are known. */
function rulesOf(
  { spec, group, ledger }: Pick<PoolState, 'spec' | 'group' | 'ledger'>,
  protectedMachines: readonly string[],
): SessionRules | undefined {
  return protectedMachines.some((instance) => !group?.instances.has(instance)) ? ledger.sessionRules : rulesIn(spec);
}

export function rulesIn(spec: SessionRules): SessionRules {
  const { sessions, protectWhile, honourSafeToEvict } = spec;
  return { ...(sessions && { sessions }), ...(protectWhile && { protectWhile }), honourSafeToEvict };
}
