import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import { afterCall, changeGroup, did, nextTick, settledPool } from '../../../test/beds/scaler-pool.ts';
import { changeLedger } from '../../../test/beds/scaler-providers.ts';
import { pass, untouched } from '../../../test/beds/scaler-registered.ts';
import { failing, watching } from '../../../test/doubles/failing-calls.ts';
import type { Intercept } from '../../../test/doubles/scaler/world.ts';
import type { EpochMs } from '../../time.ts';
import { NODE_ANNOTATIONS, NOT_TO_BE_SCALED_DOWN } from '../state/annotations.ts';
import type { ObservedNode } from '../state/observation.ts';
import type { AutoscalerGroups } from '../state/ports.ts';
import { AUTOSCALER_TAINT } from '../state/shared-group.ts';

const PINNED = { [NODE_ANNOTATIONS.pinnedBy]: 'game', [NOT_TO_BE_SCALED_DOWN]: 'true' };

/** Two nodes in the Auto Scaling group `asg`. If it is closed, Cluster Autoscaler has had the time to notice. */
function sharedPool(replicas: number, state: 'new' | 'open' | 'closed'): ScalerBed {
  const bed = settledPool(2, replicas, { config: { nodegroup: 'games', clusterAutoscaler: 'true' } });
  const { world } = bed;
  const autoscaler: AutoscalerGroups = {
    isOpen: async (name) => (name === 'asg' ? isOpen(bed) : undefined),
    setOpen: (name, isOpen) =>
      world.intercept({ operation: 'autoscaler', subject: name }, () =>
        changeGroup(bed, { discovery: { name, isOpen } }),
      ),
    listGrowable: async () => [],
  };
  Object.assign(world.cluster, { autoscaler });
  changeGroup(bed, { discovery: { name: 'asg', isOpen: state !== 'closed' } });
  if (state === 'open') changeLedger(bed, { sharedGroup: { name: 'asg' } });
  if (state === 'closed') changeLedger(bed, { sharedGroup: { name: 'asg', closedAt: (bed.now - 60_000) as EpochMs } });
  return bed;
}

const isOpen = ({ world }: ScalerBed) => world.group?.discovery?.isOpen;
const annotationsOf = ({ world }: ScalerBed) => [...world.nodes.values()].map(({ annotations }) => annotations);

describe('a shared group with a target of 0', () => {
  it('is recorded, closed to Cluster Autoscaler, and relieved of its pins', async () => {
    const bed = sharedPool(0, 'open');
    bed.changeNode('n1', { annotations: PINNED });
    expect((await nextTick(bed)).report.actions).toEqual([{ kind: 'group-closed', group: 'asg' }]);
    expect([isOpen(bed), bed.world.ledger.sharedGroup]).toEqual([false, { name: 'asg', closedAt: bed.now }]);
    expect(annotationsOf(bed)).toEqual([{}, {}]);
  });

  it.each([
    ['writeLedger', 'ledger'],
    ['autoscaler', 'closeGroup'],
  ] as const)('is left as it is if the call %s fails', async (call, operation) => {
    const bed = sharedPool(0, 'open');
    bed.changeNode('n1', { annotations: PINNED });
    const { report } = await nextTick(bed, failing(call, 'rejected').intercept);
    expect([isOpen(bed), report.errors]).toMatchObject([true, [{ operation }]]);
    expect(annotationsOf(bed)).toEqual([PINNED, {}]);
  });

  it('is not closed after the deadline', async () => {
    const bed = sharedPool(0, 'open');
    await bed.tick(untouched, 0);
    expect([isOpen(bed), bed.world.ledger.sharedGroup]).toEqual([true, { name: 'asg' }]);
  });

  it('is only recorded if it has no discovery tag', async () => {
    const bed = sharedPool(0, 'new');
    changeGroup(bed, { discovery: { name: 'asg', isOpen: false } });
    expect([await did(bed), bed.world.ledger.sharedGroup]).toEqual([[], { name: 'asg', closedAt: bed.now }]);
  });

  it('takes the place of an earlier group in the ledger only once that is handed back', async () => {
    const bed = sharedPool(0, 'open');
    changeLedger(bed, { sharedGroup: { name: 'gone' } });
    bed.changeNode('n1', { annotations: PINNED });
    await nextTick(bed, failing('annotate', 'conflict').intercept);
    expect([isOpen(bed), bed.world.ledger.sharedGroup?.name]).toEqual([true, 'gone']);
    expect((await nextTick(bed)).report.actions).toEqual([{ kind: 'group-closed', group: 'asg' }]);
    expect(bed.world.ledger.sharedGroup?.name).toBe('asg');
  });
});

describe('a closed group that wakes', () => {
  it.each<[string, number, Intercept, string[]]>([
    ['has its machines', 2, untouched, ['group-opened']],
    ['gets its machines', 3, untouched, ['increased', 'group-opened']],
    ['is refused its machines', 3, failing('increase', 'rejected').intercept, []],
    ['cannot be recorded as open', 2, failing('writeLedger', 'unknown').intercept, []],
  ])('and %s at a target of %i is opened only if nothing is missing', async (_, replicas, intercept, kinds) => {
    const bed = sharedPool(replicas, 'closed');
    bed.drain('n2');
    const { report } = await nextTick(bed, intercept);
    expect(report.actions.map(({ kind }) => kind)).toEqual(['uncordoned', ...kinds]);
    expect(isOpen(bed)).toBe(kinds.length > 0);
    expect(bed.world.ledger.sharedGroup?.closedAt === undefined).toBe(kinds.length > 0);
  });

  it('pins as many nodes as its target', async () => {
    const bed = sharedPool(1, 'closed');
    await did(bed);
    expect([annotationsOf(bed), bed.world.ledger.sharedGroup]).toEqual([[PINNED, {}], { name: 'asg' }]);
  });

  it('pins no more nodes once a patch is throttled', async () => {
    const { report } = await nextTick(sharedPool(2, 'closed'), failing('annotate', 'throttled').intercept);
    expect(report.errors).toMatchObject([{ operation: 'annotate', subject: 'n1' }]);
  });
});

describe('a group that is no longer shared', () => {
  const OTHERS = { ...PINNED, [NODE_ANNOTATIONS.pinnedBy]: 'other' };

  function unshared(): ScalerBed {
    const bed = sharedPool(2, 'closed');
    bed.extra = {};
    bed.changeNode('n1', { annotations: PINNED });
    bed.changeNode('n2', { annotations: OTHERS });
    return bed;
  }

  it('gets its discovery tag back, loses the pins of its GameServerNode, and leaves the ledger', async () => {
    const bed = unshared();
    expect((await nextTick(bed)).report.actions).toEqual([{ kind: 'group-opened', group: 'asg' }]);
    expect([isOpen(bed), annotationsOf(bed)]).toEqual([true, [{}, OTHERS]]);
    expect(bed.world.ledger).toEqual({ version: 1, pendingDeletions: [] });
  });

  it.each([
    ['autoscaler', 1, 'openGroup'],
    ['snapshot', 2, 'read'],
    ['annotate', 1, 'annotate'],
  ] as const)('stays in the ledger if the call %s fails', async (call, from, operation) => {
    const bed = unshared();
    const { report } = await nextTick(bed, failing(call, 'rejected', from).intercept);
    expect([bed.world.ledger.sharedGroup, report.errors]).toMatchObject([{ name: 'asg' }, [{ operation }]]);
  });

  it('leaves the ledger in a cluster that has no discovery tags', async () => {
    const bed = unshared();
    Object.assign(bed.world.cluster, { autoscaler: undefined });
    expect([await did(bed), bed.world.ledger.sharedGroup]).toEqual([[], undefined]);
  });

  it('stays closed after the deadline', async () => {
    const bed = unshared();
    await bed.tick(untouched, 0);
    expect(isOpen(bed)).toBe(false);
  });

  it('stays in the ledger if the time runs out before its pins are removed', async () => {
    const bed = unshared();
    const stalls = afterCall('autoscaler', () => pass(bed));
    await nextTick(bed, stalls);
    expect([bed.world.ledger.sharedGroup?.name, annotationsOf(bed)]).toEqual(['asg', [PINNED, OTHERS]]);
  });
});

describe('the drains that Cluster Autoscaler has begun in a closed group', () => {
  function tainted(): ScalerBed {
    const bed = sharedPool(0, 'closed');
    for (const name of ['n1', 'n2'])
      bed.changeNode(name, { taints: [{ key: AUTOSCALER_TAINT, effect: 'NoSchedule' }] });
    return bed;
  }

  it('are taken over with a cordon of Berth', async () => {
    const bed = tainted();
    expect(await did(bed)).toEqual(['cordoned n1', 'cordoned n2']);
    expect(bed.world.nodes.get('n1')).toMatchObject({
      unschedulable: true,
      annotations: { [NODE_ANNOTATIONS.cordonedBy]: 'game' },
    });
  });

  it.each<[string, Partial<ObservedNode> | undefined]>([
    ['is gone', undefined],
    ['was replaced', { uid: 'another' }],
    ['was released', { taints: [] }],
  ])('are not taken over on a node that %s meanwhile', async (_, change) => {
    const bed = tainted();
    const changes = afterCall('snapshot', () => (change ? bed.changeNode('n1', change) : bed.world.nodes.delete('n1')));
    expect(await did(bed, changes)).toEqual(['cordoned n2']);
  });

  it('are left alone once a cordon is throttled', async () => {
    const { intercept, times } = failing('cordon', 'throttled');
    expect([await did(tainted(), intercept), times('readNode')]).toEqual([[], 1]);
  });

  it('are left alone if the time runs out while a node is read', async () => {
    const bed = tainted();
    const stalls = afterCall('readNode', () => pass(bed));
    expect(await did(bed, stalls)).toEqual([]);
  });
});

it('an open group that has its nodes and pins costs no write', async () => {
  const bed = sharedPool(1, 'open');
  bed.changeNode('n1', { annotations: PINNED });
  const { intercept, times } = watching();
  await nextTick(bed, intercept);
  expect(['writeLedger', 'autoscaler', 'annotate'].map(times)).toEqual([0, 0, 0]);
});
