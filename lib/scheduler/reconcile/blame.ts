import type { NodeId } from '../../ids.ts';
import { mismatchOf } from '../placement/constraints.ts';
import type { Progress } from '../state/progress.ts';
import {
  EARLY_FAILURE_MS,
  hasCrashed,
  hasFinished,
  hasRunBriefly,
  hasStayedUp,
  isOnProbation,
  MAX_FAILED_NODES,
} from './restart.ts';
import { isFinished, isUnderWay } from './rollout.ts';
import type { HealthPass, Slot } from './round.ts';
import { isWanted, mayRun, type SlotTask } from './slot-view.ts';
import { blameNode, clearNode, isAvoided } from './suspects.ts';
import { needsExternalVolume } from './volume-search.ts';

/** Decides whether the failure of a task is its node's fault. */

/** On how many nodes a release must fail before the nodes are no longer blamed. A well-proven release needs more. */
const FAILED_NODES_TO_BLAME_RELEASE = { unproven: 2, lasted: 3, running: MAX_FAILED_NODES } as const;

export function updateSuspectNodes(round: HealthPass, slots: readonly Slot[]): void {
  const { definition, progress, now } = round;
  // A healthy node rejects such a task too, if it lacks the volume.
  if (needsExternalVolume(definition)) return;
  const running = runningReleases(progress);
  const currentTasks = slots.flatMap(({ tasks }) => tasks.findLast(isWanted) ?? []);
  for (const head of currentTasks) {
    if (hasCrashed(head, definition) && hasRunBriefly(head, now)) noteFailure(round, head, running.has(head.template));
  }
  for (const head of currentTasks) if (hasWorked(round, head)) noteSuccess(round, head);
  for (const head of currentTasks) if (!running.has(head.template)) withdrawBlame(round, head);
}

function isProvenStable({ rollout, stable, fallback }: Progress, template: string): boolean {
  return (template === rollout.target && rollout.lasted === true) || (template === stable && fallback === undefined);
}

/**
 * Nodes are blamed when a release fails on them and then runs elsewhere. If that running task is lost with its node
 * before the release has proved stable, it is no longer evidence, so the blame is withdrawn.
 */
function withdrawBlame({ progress, nodes, now }: HealthPass, task: SlotTask): void {
  const { template, failedOn = [], state } = task;
  const isLost = state === 'orphaned' || (state === 'running' && !mayRun(task, nodes));
  if (!isLost || hasStayedUp(task, now) || isProvenStable(progress, template)) return;
  progress.suspects = progress.suspects.filter(
    (one) => one.template !== template || !failedOn.some(({ nodeId, at }) => nodeId === one.nodeId && at === one.at),
  );
}

/**
 * Returns when a task on a suspected node will have run long enough to clear it. No event occurs then, so it needs a
 * timer.
 */
export function clearsNodeAt({ progress, now }: HealthPass, { tasks }: Slot): number | undefined {
  const head = tasks.findLast(isWanted);
  const since = head?.state === 'running' && hasRunBriefly(head, now) ? head.stateTimes.running : undefined;
  if (since === undefined) return undefined;
  const mayClear = progress.suspects.some(({ nodeId, at }) => nodeId === head?.nodeId && at <= since);
  return mayClear ? since + EARLY_FAILURE_MS : undefined;
}

/** True if a task of a release that has run could not start, or has crashed early while another replica is healthy. */
export function mayBeNodesFault({ progress, now }: HealthPass, task: SlotTask): boolean {
  if (task.state === 'rejected') return progress.rollout.proven === true;
  return hasRunBriefly(task, now) && runningReleases(progress).has(task.template);
}

/** Returns the templates that some slot is known to run healthily. During a rollout, none counts. */
function runningReleases({ rollout, down, failing, unknown, healthyWith = {}, size = 0 }: Progress): Set<string> {
  const releases = new Set(isUnderWay(rollout) ? [] : Object.keys(healthyWith));
  const others = new Set([...down, ...failing, ...unknown, ...Object.values(healthyWith).flat()]);
  if (isFinished(rollout) && others.size < size) releases.add(rollout.target);
  if (!rollout.proven) releases.delete(rollout.target);
  return releases;
}

/** True if some slot is healthy with the template, even during a rollout. */
export function isHealthyElsewhere(progress: Progress, template: string): boolean {
  return progress.healthyWith?.[template] !== undefined || runningReleases(progress).has(template);
}

function noteFailure(round: HealthPass, task: SlotTask, runsElsewhere: boolean): void {
  const { progress, now } = round;
  const { nodeId, template, appliedAt: at, failedOn = [] } = task;
  const failure = { nodeId, at, template };
  if (!runsElsewhere && isAvoided(failure, now)) {
    const others = progress.outage.filter((one) => one.nodeId !== nodeId || one.template !== template);
    progress.outage = [...others, failure].slice(-MAX_FAILED_NODES);
  }
  const earlier = runsElsewhere
    ? failedOn.filter(({ twice }) => twice)
    : [...failedOn, ...progress.outage.filter((one) => one.template === template)];
  // Count only recent failures, so that a node that keeps failing long after the others is blamed.
  const failed = new Set([nodeId, ...earlier.flatMap((one) => (isAvoided(one, now) ? one.nodeId : []))]);
  const releaseState = runsElsewhere ? 'running' : isProvenStable(progress, template) ? 'lasted' : 'unproven';
  if (failed.size >= FAILED_NODES_TO_BLAME_RELEASE[releaseState] || hasFailedOnEveryNode(round, failed)) {
    for (const one of [...earlier, failure]) clearNode(round, { nodeId: one.nodeId, at: one.at, template });
  } else if (releaseState !== 'unproven' && cannotRunHere(task)) blameNode(round, failure);
}

/** True if the release has failed on every ready node that matches the service, and on at least two. */
function hasFailedOnEveryNode({ definition, progress, nodes }: HealthPass, failed: ReadonlySet<NodeId>): boolean {
  if (failed.size < 2) return false;
  for (const node of nodes.values()) {
    const isUntried = node.status === 'ready' && !failed.has(node.nodeId);
    if (isUntried && !mismatchOf(definition, progress.driver ?? 'container', node)) return false;
  }
  return true;
}

/** True if the node's agent rejected the task, or tasks of the slot have repeatedly failed early on that node. */
function cannotRunHere({ state, nodeId, failedOn = [] }: SlotTask): boolean {
  return state === 'rejected' || (state !== 'complete' && failedOn.some((one) => one.twice && one.nodeId === nodeId));
}

function hasWorked({ definition, nodes, now }: HealthPass, task: SlotTask): boolean {
  if (task.state !== 'running') return hasFinished(task, definition);
  return nodes.get(task.nodeId)?.status === 'ready' && !isOnProbation(task, now);
}

function noteSuccess(round: HealthPass, task: SlotTask): void {
  const { progress, now } = round;
  const { nodeId, template, failedOn = [], stateTimes, createdAt } = task;
  progress.outage = progress.outage.filter((one) => one.template !== template);
  const failures = failedOn.filter(({ twice }) => twice);
  // If the task now works on a node where it had also failed, the nodes were not the cause, so clear them.
  const applyVerdict = failures.some((one) => one.nodeId === nodeId) ? clearNode : blameNode;
  for (const one of failures)
    if (one.nodeId !== nodeId) applyVerdict(round, { nodeId: one.nodeId, at: one.at, template });
  const clearsNode = task.state === 'complete' || !hasRunBriefly(task, now);
  const since = stateTimes.running ?? createdAt;
  if (clearsNode && progress.suspects.some((one) => one.nodeId === nodeId && one.at <= since)) {
    clearNode(round, { nodeId, at: since });
  }
}
