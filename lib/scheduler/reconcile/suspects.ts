import type { NodeId } from '../../ids.ts';
import type { Progress } from '../state/progress.ts';
import type { Notice } from '../state/record.ts';
import { hasFinished, isEarly, isOnProbation } from './restart.ts';
import { type Look, neighboursOf, type Slot } from './round.ts';
import { isWanted, type SlotTask } from './slot-view.ts';

/**
 * A suspect is a node on which a task has failed whose template runs elsewhere. A bad release runs nowhere, so it makes
 * none. Each service keeps the suspects that it has found, and all services of the pool avoid them.
 */

type Suspects = Notice['suspects'];

/** A suspect comes last for this long after a failure. Then it is tried again. */
const AVOIDED_MS = 30 * 60_000;
/** For this long a failed update on it gets a second try elsewhere. */
const REMEMBERED_MS = 24 * 3_600_000;
const MOST_SUSPECTS = 100;

function suspectsOf(round: Look): Suspects {
  return [...neighboursOf(round).suspects, ...round.progress.suspects];
}

export function avoidedNodes(round: Look, suspects: Suspects = suspectsOf(round)): Set<NodeId> {
  const recent = suspects.filter(({ at }) => round.now < at + AVOIDED_MS);
  return new Set(recent.map(({ nodeId }) => nodeId));
}

/** Also true for a node that is being tried again. */
export function wasSuspect(round: Look, node: NodeId): boolean {
  const isIt = ({ nodeId }: Suspects[number]): boolean => nodeId === node;
  return round.progress.suspects.some(isIt) || neighboursOf(round).suspects.some(isIt);
}

export function forgetOldSuspects(progress: Progress, now: number): void {
  progress.suspects = progress.suspects.filter(({ at }) => now < at + REMEMBERED_MS);
}

export function noteSuspects(round: Look, slots: readonly Slot[]): void {
  const { progress, now } = round;
  const runsSomewhere = isRunningSomewhere(progress);
  for (const { nodeId, at } of slots.flatMap((slot) => failuresOfNodes(round, slot, runsSomewhere))) {
    const isKnown = progress.suspects.some((known) => known.nodeId === nodeId && known.at >= at);
    if (isKnown || now >= at + REMEMBERED_MS) continue;
    const others = progress.suspects.filter((known) => known.nodeId !== nodeId);
    progress.suspects = [...others, { nodeId, at }].slice(-MOST_SUSPECTS);
  }
}

/** The failures in a slot that are their nodes' fault. */
function failuresOfNodes(round: Look, { tasks }: Slot, runsSomewhere: boolean): Suspects {
  const { definition, progress, now } = round;
  const head = tasks.findLast(isWanted);
  if (!head) return [];
  const runsElsewhere = runsSomewhere && head.template === progress.rollout.target;
  if (runsElsewhere && cannotRunHere(head, now)) return [{ nodeId: head.nodeId, at: head.appliedAt }];
  const hasWorked = head.state === 'running' ? !isOnProbation(head, now) : hasFinished(head, definition);
  return hasWorked ? (head.failedOn ?? []).filter(({ nodeId, twice }) => twice && nodeId !== head.nodeId) : [];
}

/** True if the present release is rolled out, and a slot is known to be healthy. */
function isRunningSomewhere({ rollout, down, failing, unknown, size = 0 }: Progress): boolean {
  const unhealthy = new Set([...down, ...failing, ...unknown]).size;
  return rollout.proven === true && rollout.state === 'complete' && unhealthy < size;
}

/** True if the task's node has rejected it, or has let it crash early once more. */
function cannotRunHere(task: SlotTask, now: number): boolean {
  if (task.state === 'rejected') return true;
  const isRepeated = task.failedOn?.some(({ nodeId, twice }) => twice && nodeId === task.nodeId) ?? false;
  return task.state === 'failed' && isRepeated && isEarly(task, now);
}
