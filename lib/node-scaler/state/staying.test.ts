import { expect, it } from 'vitest';
import { aNode } from '../../../test/beds/scaler-plain.ts';
import { NODE_ANNOTATIONS, NOT_TO_BE_SCALED_DOWN } from './annotations.ts';
import { type ObservedNode, POD_ANNOTATIONS } from './observation.ts';
import { HOLDS_SOMETHING, ON_PURPOSE, reasonToStay, type StayKind, staysFor } from './staying.ts';

const DISABLED = { [NOT_TO_BE_SCALED_DOWN]: 'true' };
const PINNED = { [NODE_ANNOTATIONS.pinnedBy]: 'workers' };
const VOLUME = { localData: { kind: 'volumes', claims: ['shop/db'] } } as const;

it.each<[StayKind, Partial<ObservedNode>, string]>([
  ['hold', { annotations: { [NODE_ANNOTATIONS.hold]: 'core dump' } }, 'is on hold'],
  [
    'do-not-disrupt',
    { annotations: { [POD_ANNOTATIONS.doNotDisrupt]: 'true' } },
    'has the annotation karpenter.sh/do-not-disrupt',
  ],
  ['scale-down-disabled', { annotations: DISABLED }, `has the annotation ${NOT_TO_BE_SCALED_DOWN}`],
  ['needed', { keptBy: "Karpenter's controller" }, "holds Karpenter's controller"],
  ['data', VOLUME, 'holds the local volume of shop/db'],
  ['pinned', { annotations: { ...DISABLED, ...PINNED } }, 'is pinned, so that Cluster Autoscaler keeps it'],
])('a node stays for the reason %s, which is on purpose unless it is data', (kind, fields, text) => {
  const node = aNode('n1', fields);
  expect([reasonToStay(node), staysFor(node, ON_PURPOSE)]).toEqual([{ kind, text }, kind !== 'data']);
});

it.each([{}, { [NOT_TO_BE_SCALED_DOWN]: 'false' }, PINNED])('a node with the annotations %j may go', (annotations) => {
  expect(reasonToStay(aNode('n1', { annotations }))).toBeUndefined();
});

it('a mark does not hide a volume from a caller that ignores marks', () => {
  const node = aNode('n1', { annotations: DISABLED, ...VOLUME });
  expect([reasonToStay(node)?.kind, reasonToStay(node, HOLDS_SOMETHING)?.kind]).toEqual([
    'scale-down-disabled',
    'data',
  ]);
});

it("somebody else's scale-down-disabled is not a pin of Berth", () => {
  expect(staysFor(aNode('n1', { annotations: DISABLED }), ['pinned'])).toBe(false);
});
