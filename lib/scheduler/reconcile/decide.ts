import type { EpochMs } from '../../time.ts';
import { mismatchOf } from '../placement/constraints.ts';
import { isGlobal } from '../placement/demand.ts';
import { needsRoom } from '../placement/holds.ts';
import { Placer } from '../placement/placer.ts';
import type { Victim } from '../placement/preemption.ts';
import { nodesAt } from '../placement/room.ts';
import type { SchedulerNode } from '../state/node.ts';
import { block, copyOf, finishLook, forgetHealth, type Progress, requeue } from '../state/progress.ts';
import { noteHealth } from './health.ts';
import { type Facts, hasOrders, type Round, type Slot, type Step } from './round.ts';
import { type SlotSituation, situationOf } from './situation.ts';
import { decideSlot } from './slot.ts';
import { isWanted, mayRun } from './slot-view.ts';
import { pinsOf } from './successor.ts';
import { noteSuspects } from './suspects.ts';

/** Room is held for this many pinned slots of a service, so that its record stays small. */
const MOST_HOMES = 500;

export interface Decision {
  readonly progress: Progress;
  readonly steps: ReadonlyMap<number, Step>;
}

/** Decides about the slots of one round, in their order. It changes none of its arguments. */
export function decide(
  facts: Facts,
  before: Progress,
  slots: readonly Slot[],
  { nodes, victims = [] }: { readonly nodes: readonly SchedulerNode[]; readonly victims?: readonly Victim[] },
): Decision {
  const round = roundOf(facts, before, nodes, victims);
  const { progress } = round;
  // The health of all slots is known before the first is decided, so that no move begins beside a failure.
  const looks = slots.map((slot) => {
    const situation = situationOf(round, slot);
    return { slot, situation, lookAt: observeSlot(round, slot, situation) };
  });
  for (const slot of slots) noteSuspects(round, slot);
  const steps = new Map<number, Step>();
  for (const { slot, situation, lookAt } of looks) {
    const step = { lookAt, ...decideSlot(round, slot, situation) };
    steps.set(slot.key, step);
    finishLook(progress, slot.key, step);
    if (step.lack) block(progress, slot.key, step.lack);
    noteHome(round, slot, situation, step);
  }
  doubtLacks(progress, before, steps);
  return { progress, steps };
}

function roundOf(
  facts: Facts,
  before: Progress,
  snapshot: readonly SchedulerNode[],
  victims: readonly Victim[],
): Round {
  const { definition, templates, neighbours, now, random } = facts;
  const progress = copyOf(before);
  const driver = templates.get(progress.rollout.target)?.driver ?? 'container';
  const nodes = nodesAt(snapshot, now as EpochMs, driver);
  progress.driver = driver;
  progress.size = isGlobal(definition.mode)
    ? snapshot.filter((node) => !mismatchOf(definition, driver, node)).length
    : definition.replicas;
  const placer = new Placer(nodes, definition, random, neighbours.holds);
  return { ...facts, progress, nodes, placer, victims: new Set(victims) };
}

/** Answers when the slot's health changes by itself. A global slot whose node is down is no replica any more. */
function observeSlot(round: Round, slot: Slot, situation: SlotSituation): number | undefined {
  const isUp = slot.nodeId !== undefined && round.nodes.get(slot.nodeId)?.status !== 'down';
  const isKept = situation === 'closed' && round.definition.mode === 'global' && isUp;
  if (situation === 'service' || isKept) return noteHealth(round, slot);
  forgetHealth(round.progress, slot.key);
  return undefined;
}

/** Has room held on the node of a slot's data, for as long as the slot has a task or waits for one. */
function noteHome(round: Round, slot: Slot, situation: SlotSituation, { placement, lack }: Step): void {
  const { definition, progress, templates, nodes } = round;
  const template = templates.get(definition.template);
  const isActive = placement || lack || slot.tasks.some((task) => isWanted(task) && mayRun(task, nodes));
  const isHeld = isActive && situation !== 'surplus' && template && needsRoom(template);
  const [home] = isHeld ? pinsOf(round, slot, definition.template) : [];
  const others = progress.homes.filter((one) => one.slot !== slot.key);
  const own = home && others.length < MOST_HOMES ? [{ slot: slot.key, nodeId: home.nodeId }] : [];
  progress.homes = [...others, ...own].sort((a, b) => a.slot - b.slot);
}

function doubtLacks(progress: Progress, before: Progress, steps: ReadonlyMap<number, Step>): void {
  const isActive = [...steps.values()].some(hasOrders);
  for (const [key, { lack }] of steps) {
    if (!lack) continue;
    // The plans of this round may free room, or fail to take it. And the pool's evaluation cannot judge the room that a
    // slot's own task would leave, so such a slot is looked at once more after it is stored as blocked.
    const isKnown = before.blocked.has(key);
    if (isActive && !isKnown) finishLook(progress, key, { again: true });
    else if (isActive || (lack.moving && !isKnown)) requeue(progress, [key]);
  }
}
