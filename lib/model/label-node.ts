import { canonicalJson } from '../hash.ts';
import { BOUNDS } from '../settings/settings.ts';
import { isScalerLabel, mergeShares, NO_SHARE } from './owners.ts';
import type { NodeDescription } from './registration.ts';

/** Labels by name. null removes one. */
export type LabelChanges = Readonly<Record<string, string | null>>;

export type LabelDecision =
  | { readonly kind: 'unchanged' }
  | { readonly kind: 'rejected'; readonly reason: string }
  | { readonly kind: 'write'; readonly description: NodeDescription };

/** Decides what `changes` do to the operator's labels of a node. They hide those of the same name that others set. */
export function decideLabels(before: NodeDescription, changes: LabelChanges): LabelDecision {
  const own = before.shares.operator ?? NO_SHARE;
  const labels = new Map(Object.entries(own.labels));
  const rejected = (reason: string): LabelDecision => ({ kind: 'rejected', reason });
  for (const [name, value] of Object.entries(changes)) {
    if (isScalerLabel(name))
      return rejected(`the node scaler identifies its nodes by the label ${name}; use another name`);
    if (value !== null) labels.set(name, value);
    else labels.delete(name);
  }
  if (labels.size > BOUNDS.labelsPerNode) {
    return rejected(
      `an operator can give a node ${BOUNDS.labelsPerNode} labels, not ${labels.size}; remove some first`,
    );
  }
  const operator = { ...own, labels: Object.fromEntries(labels) };
  if (canonicalJson(operator.labels) === canonicalJson(own.labels)) return { kind: 'unchanged' };
  const shares = { ...before.shares, operator };
  return { kind: 'write', description: { ...before, labels: mergeShares(shares).labels, shares } };
}
