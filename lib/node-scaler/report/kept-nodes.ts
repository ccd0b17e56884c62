import { SCALER } from '../../settings/settings.ts';
import { countedNoun } from '../../text.ts';
import { EVICTION_REFUSED, type NextStep } from '../plan/next-step.ts';
import { fullName } from '../state/sessions.ts';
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
  const sentences = [...reasons].map(([node, reason]) => `Node ${node} stays because ${reason}`).sort();
  const more = sentences.length - SCALER.keptNodesShown;
  return [
    ...sentences.slice(0, SCALER.keptNodesShown),
    ...(more > 0 ? [`This list leaves out ${countedNoun(more, 'node')}`] : []),
    ...(waitsFor === undefined ? [] : [`No further node is emptied, because ${waitsFor}`]),
  ];
}
