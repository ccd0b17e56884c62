import { groupBlockedSlots, reasonsBySlot, type UnschedulableReason } from './needs.ts';
import type { Move, Rollout, SchedulerRecord } from './record.ts';
import { withHealthySlot } from './releases.ts';
import { formatSlotSet, isNumbered, parseSlotSet } from './slot-keys.ts';

/**
 * How a slot passes through a service's record:
 *
 *   requeue → todo → a round looks at it → nothing, if it is right
 *                                        → waiting (and urgent, if it is broken), until it is its turn to move
 *                                        → moves, until its new task has passed or failed
 *                                        → blocked, until the pool's evaluation finds room and names it
 *
 * While a plan for it has no result it is also `unsettled`. Each round that reads it records its health.
 */

const SLOT_SETS = [
  'unsettled',
  'todo',
  'waiting',
  'urgent',
  'failed',
  'done',
  'down',
  'unknown',
  'failing',
  'broken',
  'moved',
  'vacated',
] as const;
type SetName = (typeof SLOT_SETS)[number];

/** The mutable, in-memory form of a service's `SchedulerRecord` during an evaluation. */
export interface Progress
  extends Omit<SchedulerRecord, SetName | 'moves' | 'needs' | 'rollout'>,
    Record<SetName, Set<number>> {
  rollout: Rollout;
  readonly moves: Map<number, Move>;
  readonly blocked: Map<number, UnschedulableReason>;
}

function eachSet<T>(convert: (name: SetName) => T): Record<SetName, T> {
  return Object.fromEntries(SLOT_SETS.map((name) => [name, convert(name)])) as Record<SetName, T>;
}

/**
 * Converts a stored record to its in-memory form. A new service's rollout starts as complete, as it replaces nothing.
 */
export function progressOf({ needs, ...record }: SchedulerRecord, template: string): Progress {
  return {
    ...record,
    ...eachSet((name) => parseSlotSet(record[name])),
    rollout: record.rollout ?? { template, target: template, state: 'complete' },
    moves: new Map(record.moves.map((move) => [move.slot, move])),
    blocked: reasonsBySlot(needs),
  };
}

export function recordOf({ blocked, ...progress }: Progress): SchedulerRecord {
  return {
    ...progress,
    ...eachSet((name) => formatSlotSet(progress[name])),
    moves: [...progress.moves.values()].sort((a, b) => a.slot - b.slot),
    needs: groupBlockedSlots(blocked),
  };
}

export function copyOf(progress: Progress): Progress {
  const { moves, blocked } = progress;
  return {
    ...progress,
    ...eachSet((name) => new Set(progress[name])),
    moves: new Map(moves),
    blocked: new Map(blocked),
  };
}

export function setMembership(set: Set<number>, slot: number, isIn: boolean): void {
  if (isIn) set.add(slot);
  else set.delete(slot);
}

export function requeue({ todo }: Progress, slots: Iterable<number>): void {
  for (const slot of slots) todo.add(slot);
}

export function setUnsettled({ unsettled }: Progress, slots: Iterable<number>, isUnsettled: boolean): void {
  for (const slot of slots) setMembership(unsettled, slot, isUnsettled);
}

/** A slot's health. All flags are false if it is healthy, or has finished as intended. */
export interface SlotHealth {
  readonly isDown: boolean;
  readonly isUnknown: boolean;
  readonly isFailing: boolean;
}

export function setSlotHealth({ down, unknown, failing }: Progress, slot: number, health: SlotHealth): void {
  setMembership(down, slot, health.isDown);
  setMembership(unknown, slot, health.isUnknown);
  setMembership(failing, slot, health.isFailing);
}

export function isDownOrUnknown({ down, unknown }: Progress, { key }: { readonly key: number }): boolean {
  return down.has(key) || unknown.has(key);
}

/** Updates a slot's queues after its decision. With `again`, it stays in `todo`, and stays `urgent` if it was. */
export function finishPass(
  progress: Progress,
  slot: number,
  { waits = false, again = false }: { readonly waits?: boolean; readonly again?: boolean },
): void {
  const { todo, waiting, urgent, blocked, down, failing } = progress;
  const isBroken = down.has(slot) || failing.has(slot);
  blocked.delete(slot);
  setMembership(todo, slot, again);
  setMembership(waiting, slot, waits);
  setMembership(urgent, slot, (waits && isBroken) || ((waits || again) && urgent.has(slot)));
}

export function block({ blocked }: Progress, slot: number, unschedulable: UnschedulableReason): void {
  blocked.set(slot, unschedulable);
}

/** Returns the slot's update or relocation, unless it has ended and only the delay before the next one is left. */
export function moveInProgressOf({ moves }: Progress, slot: number): Move | undefined {
  const move = moves.get(slot);
  return move?.ended ? undefined : move;
}

/** Records a new update or relocation, or a new `checkAt` for one in progress. */
export function recordMove({ moves, moved }: Progress, move: Move): void {
  moves.set(move.slot, move);
  moved.add(move.slot);
}

/** Counts a slot that was added during an update as updated, so that its failures count against the rollout. */
export function countAsUpdated({ moved }: Progress, slot: number): void {
  moved.add(slot);
}

/** Ends an update or relocation. With `pauseUntil`, it counts against `parallelism` until then. */
export function finishMove({ moves, blocked, waiting }: Progress, move: Move, pauseUntil?: number): void {
  if (pauseUntil === undefined) moves.delete(move.slot);
  else moves.set(move.slot, { ...move, ended: true, checkAt: pauseUntil });
  // Retry one blocked move, because this one may have freed the capacity that it needs.
  const next = [...blocked].find(([, { moving }]) => moving);
  if (next) waiting.add(next[0]);
}

/** Cancels an update or relocation without counting it as a success or a failure. */
export function dropMove({ moves }: Progress, slot: number): void {
  moves.delete(slot);
}

export function endMoveDelays({ moves }: Progress, now: number): void {
  for (const [slot, { ended, checkAt }] of moves) if (ended && checkAt <= now) moves.delete(slot);
}

export function failSlot({ failed }: Progress, slot: number): void {
  failed.add(slot);
}

/** Starts a new rollout. Moves in progress are checked again at once, and unhealthy slots are updated next. */
export function beginRollout(progress: Progress, rollout: Rollout): void {
  const { failed, down, failing, urgent, waiting, moves } = progress;
  progress.rollout = rollout;
  for (const slot of [...failed, ...down, ...failing]) urgent.add(slot);
  for (const slot of urgent) waiting.add(slot);
  failed.clear();
  endMoveDelays(progress, Number.POSITIVE_INFINITY);
  for (const [slot, move] of moves) moves.set(slot, { ...move, checkAt: 0 });
}

/** Takes a slot out of the rollout, because it is to get no new task. */
export function leaveRollout({ moves, failed }: Progress, slot: number): void {
  moves.delete(slot);
  failed.delete(slot);
}

/** Removes a slot from the service's health tracking. */
export function forgetHealth(progress: Progress, slot: number): void {
  const { down, unknown, failing, moved, healthyWith } = progress;
  for (const set of [down, unknown, failing, moved]) set.delete(slot);
  progress.healthyWith = withHealthySlot(healthyWith, slot);
}

/** Removes an unreadable slot from the work queues and from health tracking, so that nothing waits for it. */
export function forgetSlot(progress: Progress, slot: number): void {
  finishPass(progress, slot, {});
  dropMove(progress, slot);
  forgetHealth(progress, slot);
  // An unreadable numbered slot has a damaged task, and is reported. A global one has usually just lost its node.
  setMembership(progress.broken, slot, isNumbered(slot));
}
