import { cordonAnnotations, isPendingDelete, NODE_ANNOTATIONS } from '../state/annotations.ts';
import { mayDiscard } from '../state/dead-machines.ts';
import { instanceOf } from '../state/membership.ts';
import type { DeadMachine, ObservedNode } from '../state/observation.ts';
import {
  answerTo,
  attempt,
  isGroupBusy,
  mayBegin,
  note,
  patchNode,
  rememberOperations,
  type TickContext,
} from '../state/tick-context.ts';

const WHY = { failed: 'its launch failed, and it never joined', stopped: 'it is stopped' } as const;

/** Deletes failed and stopped machines without draining them, because no kubelet is left to terminate their pods. */
export async function discardMachines(context: TickContext, machines: readonly DeadMachine[]): Promise<void> {
  const { operations } = context.provider;
  if (operations === undefined || isGroupBusy(context) || !mayBegin(context, 'endMachine')) return;
  const fresh = await attempt(context, 'read', context.object, () => context.cluster.snapshot());
  if (!fresh.ok) return;
  const going: { readonly node: string; readonly instance: string; readonly why: string }[] = [];
  for (const one of machines.filter((machine) => mayDiscard(machine, { ...context, snapshot: fresh.value }))) {
    const node = fresh.value.nodes.find((other) => instanceOf(other) === one.instance);
    if (node !== undefined && !(await cordonForGood(context, node, one))) continue;
    going.push({ node: node?.name ?? one.instance, instance: one.instance, why: WHY[one.why] });
  }
  if (going.length === 0 || !mayBegin(context, 'endMachine')) return;
  const instances = going.map(({ instance }) => instance);
  const answer = await answerTo(() => operations.endMachines(instances, (all) => rememberOperations(context, all)));
  for (const one of going) {
    const error = answer.ok ? answer.value.get(one.instance) : answer.error;
    if (error === undefined) context.actions.push({ kind: 'machine-ended', ...one });
    else note(context, 'endMachine', one.node, error);
  }
}

/**
 * Cordons the node of a dead machine, so that it gets no game server if somebody starts it before the cloud has deleted
 * it. Returns true if the node is cordoned.
 */
async function cordonForGood(context: TickContext, node: ObservedNode, machine: DeadMachine): Promise<boolean> {
  if (node.unschedulable && isPendingDelete(node)) return true;
  if (!mayBegin(context, 'cordon')) return false;
  const annotations = {
    ...cordonAnnotations(context.object, context.clock(), WHY[machine.why]),
    [NODE_ANNOTATIONS.pendingDelete]: machine.instance,
  };
  return (await patchNode(context, node, { unschedulable: true, annotations })).ok;
}
