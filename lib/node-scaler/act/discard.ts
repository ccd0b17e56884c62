import { terminateOne, terminateTogether } from '../context/terminations.ts';
import { attempt, isGroupBusy, mayBegin, patchNode, type TickContext } from '../context/tick-context.ts';
import { cordonAnnotations, isPendingDelete, NODE_ANNOTATIONS } from '../state/annotations.ts';
import { mayDiscard } from '../state/dead-machines.ts';
import { instanceOf } from '../state/membership.ts';
import type { DeadMachine, ObservedNode } from '../state/observation.ts';
import { scalingGroupsOf, surplusOf } from '../state/zones.ts';
import { protectBeforeTermination } from './protection.ts';

const DISCARD_REASONS = { failed: 'its launch failed, and it never joined', stopped: 'it is stopped' } as const;

interface Discarded {
  readonly machine: { readonly node: string; readonly instance: string };
  readonly why: string;
}

/**
 * Terminates failed and stopped machines without draining them, because no kubelet is left to terminate their pods. It
 * reads the cluster again first, and spares a machine that has joined or started since the tick began.
 */
export async function discardMachines(context: TickContext, machines: readonly DeadMachine[]): Promise<void> {
  const { operations } = context.provider;
  if (isGroupBusy(context) || !mayBegin(context, 'endMachine')) return;
  const fresh = await attempt(context, 'read', context.object, () => context.cluster.snapshot());
  if (!fresh.ok) return;
  const toDelete: Discarded[] = [];
  for (const deadMachine of machines.filter((machine) => mayDiscard(machine, { ...context, snapshot: fresh.value }))) {
    const node = fresh.value.nodes.find((other) => instanceOf(other) === deadMachine.instance);
    if (node !== undefined && !(await cordonBeforeDeletion(context, node, deadMachine))) continue;
    toDelete.push({
      machine: { node: node?.name ?? deadMachine.instance, instance: deadMachine.instance },
      why: DISCARD_REASONS[deadMachine.why],
    });
  }
  if (toDelete.length === 0 || !mayBegin(context, 'endMachine')) return;
  if (operations === undefined) return terminateEach(context, toDelete);
  await terminateTogether(context, operations, toDelete);
}

async function terminateEach(context: TickContext, machines: readonly Discarded[]): Promise<void> {
  for (const { machine, why } of machines) {
    const { node, instance } = machine;
    if (!(await protectBeforeTermination(context, node, instance)) || !mayBegin(context, 'endMachine')) continue;
    await terminateOne(context, { machine: { ...machine, keepsSize: mustKeepSize(context, instance) }, why });
  }
}

/**
 * A group cannot go below its minimum, so Auto Scaling launches the replacement there. If a group has more machines than
 * it desires, a lower size would cost it a working one too.
 */
function mustKeepSize({ group }: TickContext, instance: string): boolean {
  return scalingGroupsOf(group).some(
    (one) => one.instances.has(instance) && (one.desired <= one.min || surplusOf(one) > 0),
  );
}

/**
 * Cordons the node of a dead machine, so that it gets no game server if somebody starts it before the cloud has deleted
 * it. Returns true if the node is cordoned.
 */
async function cordonBeforeDeletion(context: TickContext, node: ObservedNode, machine: DeadMachine): Promise<boolean> {
  if (node.unschedulable && isPendingDelete(node)) return true;
  if (!mayBegin(context, 'cordon')) return false;
  const annotations = {
    ...cordonAnnotations(context.object, context.clock(), DISCARD_REASONS[machine.why]),
    [NODE_ANNOTATIONS.pendingDelete]: machine.instance,
  };
  return (await patchNode(context, node, { unschedulable: true, annotations })).ok;
}
