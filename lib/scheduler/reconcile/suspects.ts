import type { NodeId } from '../../ids.ts';
import type { Progress } from '../state/progress.ts';
import type { Notice } from '../state/record.ts';
import { type HealthPass, neighboursOf } from './round.ts';

/**
 * A suspect is a node on which a release has failed although it has run for ten minutes before, or runs elsewhere. A
 * bad release therefore creates no suspects. Each service stores its own, and all services of the pool avoid them.
 */

type Suspects = Notice['suspects'];

/** How long placement avoids a node after a failure that was blamed on it. */
export const AVOIDED_MS = 30 * 60_000;
/** How long a suspected node is remembered. An update that fails on it in that time is retried on another node. */
const REMEMBERED_MS = 24 * 3_600_000;
const MAX_SUSPECTS = 100;

function suspectsOf(round: HealthPass): Suspects {
  return [...neighboursOf(round).suspects, ...round.progress.suspects];
}

export function isAvoided({ at }: Suspects[number], now: number): boolean {
  return now < at + AVOIDED_MS;
}

export function avoidedNodes(round: HealthPass, suspects: Suspects = suspectsOf(round)): Set<NodeId> {
  const recent = suspects.filter((suspect) => isAvoided(suspect, round.now));
  return new Set(recent.map(({ nodeId }) => nodeId));
}

/** True if any service still lists the node as a suspect, even if it is no longer avoided. */
export function wasSuspect(round: HealthPass, node: NodeId): boolean {
  const isThisNode = ({ nodeId }: Suspects[number]): boolean => nodeId === node;
  return round.progress.suspects.some(isThisNode) || neighboursOf(round).suspects.some(isThisNode);
}

export function forgetOldSuspects(progress: Progress, now: number): void {
  progress.suspects = progress.suspects.filter(({ at }) => now < at + REMEMBERED_MS);
  progress.cleared = progress.cleared.filter(({ at }) => now < at + REMEMBERED_MS);
  progress.outage = progress.outage.filter((failure) => isAvoided(failure, now));
}

function covers(list: Suspects, { nodeId, at }: Suspects[number]): boolean {
  return list.some((known) => known.nodeId === nodeId && known.at >= at);
}

function withLatest(list: Suspects, entry: Suspects[number], now: number): Suspects {
  if (covers(list, entry) || now >= entry.at + REMEMBERED_MS) return list;
  return [...list.filter(({ nodeId }) => nodeId !== entry.nodeId), entry].slice(-MAX_SUSPECTS);
}

export function blameNode({ progress, now }: HealthPass, failure: Suspects[number]): void {
  if (!covers(progress.cleared, failure)) progress.suspects = withLatest(progress.suspects, failure, now);
}

/** Clears the failures blamed on a node up to `at`. With a `template`, failures of other templates remain. */
export function clearNode({ progress, now }: HealthPass, { nodeId, at, template }: Suspects[number]): void {
  progress.cleared = withLatest(progress.cleared, { nodeId, at }, now);
  progress.suspects = progress.suspects.filter(
    (one) => one.nodeId !== nodeId || one.at > at || (template !== undefined && one.template !== template),
  );
}
