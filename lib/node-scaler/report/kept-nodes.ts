import { SCALER } from '../../settings/settings.ts';
import { countedNoun } from '../../text.ts';
import { EVICTION_REFUSED, type NextStep } from '../plan/next-step.ts';
import type { Finding } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import { keptNodeText } from '../state/condition-texts.ts';
import type { StepMemory } from '../state/memory.ts';
import type { PoolState } from '../state/observation.ts';
import { fullName, namesOf } from '../state/sessions.ts';
import { podsOf } from '../state/steps.ts';
import type { TickContext } from '../state/tick-context.ts';

/** Sentences that say why a group with `spec.maxReplicas` is no smaller, including the refusals of this tick. */
export function describeKeptNodes(
  { planned, waitsFor, kept = new Map() }: NextStep,
  refusing: TickContext['refusing'],
): string[] {
  const reasons = new Map(kept);
  for (const { name } of planned.map(({ node }) => node.node)) {
    const pod = refusing.get(name);
    if (pod !== undefined) reasons.set(name, `${fullName(pod)} ${EVICTION_REFUSED}`);
  }
  const sentences = [...reasons].map(([node, reason]) => keptNodeText(node, reason)).sort();
  const more = sentences.length - SCALER.keptNodesShown;
  return [
    ...sentences.slice(0, SCALER.keptNodesShown),
    ...(more > 0 ? [`This list leaves out ${countedNoun(more, 'node')}`] : []),
    ...(waitsFor === undefined ? [] : [`No further node is emptied, because ${waitsFor}`]),
  ];
}

/** A pod that does not start again after a step keeps every node, and its service may be down. */
export function reportFailedStarts({ snapshot, spec, now }: PoolState, steps: StepMemory | undefined): Finding[] {
  const moved = (steps?.starting ?? []).flatMap((workload) => podsOf(workload, snapshot));
  const pods = moved.filter(({ ready, startedAt }) => !ready && hasLasted(startedAt, spec.joinSeconds, now));
  if (pods.length === 0 || spec.paused) return [];
  const message = `pods have not become ready since Berth moved their workloads, so the group shrinks no further: ${namesOf(pods)}. \`kubectl describe pod\` shows why`;
  return [{ reason: 'DrainBlocked', message }];
}
