import { attempt, mayBegin, type TickContext, updateLedger } from '../context/tick-context.ts';
import { pendingTerminations, sessionRulesToStore, withProtection } from '../plan/protection.ts';
import { machinesToProtect } from '../plan/protection-rules.ts';
import type { PlannedAction } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import { liveMachines } from '../state/node-pool.ts';
import type { Group } from '../state/observation.ts';
import { sessionsOn } from '../state/sessions.ts';
import { machinesInOverfullZones, scalingGroupsOf, withoutMachines } from '../state/zones.ts';

type Protect = Extract<PlannedAction, { kind: 'protect' }>;

/**
 * Sets scale-in protection on the group's other machines if terminating `instance` would unbalance its zones. Returns
 * false if they are not all protected, in which case the termination has to wait.
 */
export async function protectBeforeTermination(context: TickContext, node: string, instance = ''): Promise<boolean> {
  const planned = scalingGroupsOf(context.group).find((one) => one.zones && liveMachines(one).includes(instance));
  if (planned === undefined || context.spec.protectFromScaleIn === false) return true;
  const ended = context.actions.flatMap((one) => (one.kind === 'machine-ended' && one.instance) || []);
  const group = withoutMachines(planned, new Set([...ended, instance]));
  const crowded = machinesInOverfullZones(group, new Set(pendingTerminations(context.ledger)));
  if (crowded.length === 0) return true;
  const postpone = (what: string, overdue: boolean) => {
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
    const stuck = starting.find((one) => isStuckLaunching(context, one));
    return postpone(`machine ${stuck ?? starting[0]} cannot be protected until it is in service`, stuck !== undefined);
  }
  const withSessions = new Set(context.pool.nodes.flatMap((one) => (sessionsOn(one) > 0 && one.instance) || []));
  // If this tick has raised the desired capacity, the group no longer has machines above it.
  const hasGrown = context.actions.some(({ kind }) => kind === 'increased');
  const staying = hasGrown ? liveMachines(group) : machinesToProtect(group, withSessions, context.pool, 0);
  const add = staying.filter((one) => isInService(one) && !isProtected.has(one));
  if (add.length === 0 && context.ledger.unbalanced) return true;
  // Once setting the protection has failed, the tick does not retry it for its other removals.
  const failure = () => context.errors.find(({ operation }) => operation === 'protect');
  if (failure() === undefined && (await addProtection(context, add, true))) return true;
  const message = failure()?.message;
  return message !== undefined && postpone(`the other machines could not be protected from scale-in: ${message}`, true);
}

/** True if a launching machine was first seen at least `joinSeconds` ago, with or without a Node. */
function isStuckLaunching({ pool, ledger, spec, clock }: TickContext, machine: string): boolean {
  const since =
    pool.nodes.find(({ instance }) => instance === machine)?.node.createdAt ??
    ledger.unjoined?.find(({ instance }) => instance === machine)?.since;
  return since !== undefined && hasLasted(since, spec.joinSeconds, clock());
}

function protectedNow({ actions }: TickContext, group: Group): ReadonlySet<string> {
  const instances = new Set(group.protectedInstances);
  for (const action of actions) {
    if (action.kind === 'protected') for (const instance of action.instances) instances.add(instance);
    if (action.kind === 'unprotected') for (const instance of action.instances) instances.delete(instance);
  }
  return instances;
}

/**
 * Sets and removes scale-in protection. The ledger lists a machine from before it is protected until after it no longer
 * is, so that a crash cannot leave a protection that Berth does not know about.
 */
export async function protect(context: TickContext, { add, remove, gone, unbalanced }: Protect): Promise<void> {
  // An earlier action of this tick has changed the zones, so the plan is out of date. The next tick makes a new one.
  if (context.actions.some(({ kind }) => kind === 'machine-ended' || kind === 'protected')) return;
  if (add.length > 0 && !(await addProtection(context, add, unbalanced))) return;
  const noLongerProtected = new Set([
    ...gone,
    ...((await setProtection(context, 'unprotected', remove)) ? remove : []),
  ]);
  if ((add.length > 0 && noLongerProtected.size === 0) || !mayBegin(context, 'ledger')) return;
  const kept = (context.ledger.protectedMachines ?? []).filter((instance) => !noLongerProtected.has(instance));
  await updateLedger(context, (ledger) => withProtection(ledger, kept, sessionRulesToStore(context, kept), unbalanced));
}

async function addProtection(context: TickContext, add: readonly string[], unbalanced: boolean): Promise<boolean> {
  if (!mayBegin(context, 'protect')) return false;
  const all = [...new Set([...(context.ledger.protectedMachines ?? []), ...add])];
  const recorded = await updateLedger(context, (ledger) =>
    withProtection(ledger, all, sessionRulesToStore(context, all), unbalanced),
  );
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
