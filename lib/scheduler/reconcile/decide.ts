import type { EpochMs } from '../../time.ts';
import { mismatchOf } from '../placement/constraints.ts';
import { isGlobal } from '../placement/demand.ts';
import { Placer } from '../placement/placer.ts';
import type { Victim } from '../placement/preemption.ts';
import { nodesAt } from '../placement/room.ts';
import type { SchedulerNode } from '../state/node.ts';
import { copyOf, type Progress } from '../state/progress.ts';
import { type Facts, hasOrders, type Round, type Slot, type Step } from './round.ts';
import { decideSlot } from './slot.ts';

export interface Decision {
  readonly progress: Progress;
  readonly steps: ReadonlyMap<number, Step>;
  /** The number of slots that the service is to have. */
  readonly size: number;
}

/** Decides about the slots of one round, in their order. It changes none of its arguments. */
export function decide(
  facts: Facts,
  before: Progress,
  slots: readonly Slot[],
  { nodes: snapshot, victims = [] }: { readonly nodes: readonly SchedulerNode[]; readonly victims?: readonly Victim[] },
): Decision {
  const { definition, templates } = facts;
  const progress = copyOf(before);
  const nodes = nodesAt(snapshot, facts.now as EpochMs);
  const driver = templates.get(progress.rollout.target)?.driver ?? 'container';
  progress.driver = driver;
  const size = isGlobal(definition.mode)
    ? snapshot.filter((node) => !mismatchOf(definition, driver, node)).length
    : definition.replicas;
  const round: Round = {
    ...facts,
    progress,
    nodes,
    extent: { nodes: snapshot, slots: size },
    placer: new Placer(nodes, definition, facts.random),
    victims: new Set(victims),
  };
  const steps = new Map<number, Step>();
  for (const slot of slots) {
    const { key } = slot;
    progress.todo.delete(key);
    const step = decideSlot(round, slot);
    steps.set(key, step);
    progress.blocked.delete(key);
    if (step.waits) progress.waiting.add(key);
    else progress.waiting.delete(key);
    if (!step.waits && !step.again) progress.urgent.delete(key);
    if (step.again) progress.todo.add(key);
  }
  const isActive = [...steps.values()].some(hasOrders);
  for (const [key, { lack }] of steps) {
    if (!lack) continue;
    // The plans of this round may free room, or fail to take it. And the pool's evaluation cannot judge the room that a
    // slot's own task would leave, so such a slot is looked at once more after it is stored as blocked.
    const isKnown = before.blocked.has(key);
    if (isActive || (lack.moving && !isKnown)) progress.todo.add(key);
    if (!isActive || isKnown) progress.blocked.set(key, lack);
  }
  return { progress, steps, size };
}
