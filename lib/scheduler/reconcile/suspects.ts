import type { NodeId } from '../../ids.ts';
import type { Progress } from '../state/progress.ts';
import type { Notice } from '../state/record.ts';
import { hasCrashed, isOnProbation } from './restart.ts';
import type { Round, Slot } from './round.ts';
import { isWanted, ranFor, type SlotTask } from './slot-view.ts';

/**
 * A suspect is a node on which a task has failed whose template runs elsewhere. A bad release runs nowhere, so it makes
 * none. Each service keeps the suspects that it has found, and all services of the pool avoid them.
 */

type Suspects = Notice['suspects'];

/** A suspect comes last for this long after a failure. Then it is tried again. */
const AVOIDED_MS = 30 * 60_000;
/** For this long a failed update on it gets a second try elsewhere. */
const REMEMBERED_MS = 24 * 3_600_000;
/** A task that fails later than this was started well enough by its node. */
const EARLY_MS = 60_000;
const MOST_SUSPECTS = 100;

function suspectsOf({ neighbours, progress }: Round): Suspects {
  return [...neighbours.suspects, ...progress.suspects];
}

export function avoidedNodes(round: Round): Set<NodeId> {
  const recent = suspectsOf(round).filter(({ at }) => round.now < at + AVOIDED_MS);
  return new Set(recent.map(({ nodeId }) => nodeId));
}

/** Also true for a node that is being tried again. */
export function wasSuspect(round: Round, node: NodeId): boolean {
  return suspectsOf(round).some(({ nodeId }) => nodeId === node);
}

export function forgetOldSuspects(progress: Progress, now: number): void {
  progress.suspects = progress.suspects.filter(({ at }) => now < at + REMEMBERED_MS);
}

export function noteSuspects(round: Round, slot: Slot): void {
  const { progress, now } = round;
  for (const { nodeId, appliedAt: at } of failuresOfNodes(round, slot)) {
    const isKnown = progress.suspects.some((known) => known.nodeId === nodeId && known.at >= at);
    if (isKnown || now >= at + REMEMBERED_MS) continue;
    const others = progress.suspects.filter((known) => known.nodeId !== nodeId);
    progress.suspects = [...others, { nodeId, at }].slice(-MOST_SUSPECTS);
  }
}

/** The tasks of a slot whose failure is their node's. */
function failuresOfNodes(round: Round, { tasks }: Slot): SlotTask[] {
  const { definition, progress, now } = round;
  const head = tasks.findLast(isWanted);
  if (!head) return [];
  if (head.state === 'rejected') {
    const { rollout, down, size = 0 } = progress;
    const runsElsewhere = rollout.proven && head.template === rollout.target && down.size < size;
    return runsElsewhere && size > 1 && rollout.state === 'complete' ? [head] : [];
  }
  const hasWorked = head.state === 'running' ? !isOnProbation(head, now) : head.state === 'complete';
  if (!hasWorked || hasCrashed(head, definition)) return [];
  // The row of failures that `head` has ended. Each was acknowledged by its successor's plan, and so looks stopped.
  const row = head.failures + (head.interruptions ?? 0);
  const before = tasks.filter((task) => task.template === head.template && task.sequence >= head.sequence - row);
  const failed = before.filter((task) => task !== head && (ranFor(task, now) ?? 0) < EARLY_MS);
  // One crash of a task that did run can happen anywhere, and so can one restart of a machine.
  const isTelling = (task: SlotTask): boolean =>
    task.state === 'rejected' ||
    (task.state === 'failed' && ranFor(task, now) === undefined) ||
    failed.filter(({ nodeId }) => nodeId === task.nodeId).length > 1;
  return failed.filter((task) => task.nodeId !== head.nodeId && isTelling(task));
}
