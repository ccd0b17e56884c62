import type { NodeId } from '../../ids.ts';
import type { Progress } from '../state/progress.ts';
import type { Notice } from '../state/record.ts';
import { hasFinished, isEarly, isOnProbation } from './restart.ts';
import type { Round, Slot } from './round.ts';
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

function suspectsOf({ neighbours, progress }: Round): Suspects {
  return [...neighbours.suspects, ...progress.suspects];
}

export function avoidedNodes(round: Round, suspects: Suspects = suspectsOf(round)): Set<NodeId> {
  const recent = suspects.filter(({ at }) => round.now < at + AVOIDED_MS);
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
  for (const { nodeId, at } of failuresOfNodes(round, slot)) {
    const isKnown = progress.suspects.some((known) => known.nodeId === nodeId && known.at >= at);
    if (isKnown || now >= at + REMEMBERED_MS) continue;
    const others = progress.suspects.filter((known) => known.nodeId !== nodeId);
    progress.suspects = [...others, { nodeId, at }].slice(-MOST_SUSPECTS);
  }
}

/** The failures in a slot that are their nodes' fault. */
function failuresOfNodes(round: Round, { tasks }: Slot): Suspects {
  const { definition, now } = round;
  const head = tasks.findLast(isWanted);
  if (!head) return [];
  if (cannotRunHere(round, head)) return [{ nodeId: head.nodeId, at: head.appliedAt }];
  const hasWorked = head.state === 'running' ? !isOnProbation(head, now) : hasFinished(head, definition);
  return hasWorked ? (head.failedOn ?? []).filter(({ nodeId, twice }) => twice && nodeId !== head.nodeId) : [];
}

/** True if other slots run the release that this task's node has rejected, or has let crash early once more. */
function cannotRunHere({ progress, now }: Round, task: SlotTask): boolean {
  const { rollout, down, failing, size = 0 } = progress;
  const isRolledOut = rollout.proven && rollout.state === 'complete' && task.template === rollout.target;
  if (!isRolledOut || new Set([...down, ...failing]).size >= size) return false;
  if (task.state === 'rejected') return true;
  const isRepeated = task.failedOn?.some(({ nodeId, twice }) => twice && nodeId === task.nodeId) ?? false;
  return task.state === 'failed' && isRepeated && isEarly(task, now);
}
