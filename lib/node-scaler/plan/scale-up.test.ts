import { describe, expect, it } from 'vitest';
import {
  aCordonedNode,
  aDrainingNode,
  aGroup,
  ago,
  aNode,
  aPool,
  aPoolNode,
  aPoolState,
  aServer,
  aSnapshot,
  aSpec,
  NOW,
  OBJECT,
} from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import { SCALER } from '../../settings/settings.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import { checkJoins } from './join-check.ts';
import { planTick } from './plan.ts';
import { planUp } from './scale-up.ts';

/** Tests how a pool is brought up to its target, and the plan of a whole tick. */

describe('a pool below its target', () => {
  const draining = aDrainingNode('n2');
  const uncordon = { kind: 'uncordon', node: draining };

  it('requests no machine if pending machines make up for it', () => {
    const pool = aPool([aPoolNode('n1'), draining], { pending: 1 });
    expect(planUp(aPoolState(), pool, 2)).toEqual({ planned: [], findings: [] });
  });

  it('uncordons nodes first, and requests no machine if those are enough', () => {
    const poolState = aPoolState({ capabilities: { changesSize: false } });
    expect(planUp(poolState, aPool([aPoolNode('n1'), draining]), 2)).toEqual({ planned: [uncordon], findings: [] });
  });

  it('reports that its provider cannot add nodes', () => {
    const poolState = aPoolState({ capabilities: { changesSize: false } });
    const part = planUp(poolState, aPool([draining]), 2);
    expect(part).toEqual({ planned: [uncordon], findings: [], beyondProvider: true });
  });

  it('requests the remaining machines, and records all outstanding ones if the provider is a custom hook', () => {
    const part = planUp(aPoolState(), aPool([aPoolNode('n1'), draining], { pending: 2 }), 6);
    const entry = { count: 4, since: NOW, baseline: ['uid-n1', 'uid-n2'] };
    expect(part).toEqual({ planned: [uncordon, { kind: 'increase', order: { by: 2, entry } }], findings: [] });
  });

  it.each([
    [4, '1 more node is needed'],
    [5, '2 more nodes are needed'],
  ])('requests machines up to the maximum of the group: a target of %i reports that %s', (target, message) => {
    const poolState = aPoolState({ group: aGroup(['n1'], { max: 3 }) });
    const { planned, findings } = planUp(poolState, aPool([aPoolNode('n1')]), target);
    expect(planned).toEqual([{ kind: 'increase', order: { by: 2, from: 1 } }]);
    expect(findings).toEqual([{ reason: 'AtProviderMaximum', message: expect.stringContaining(`${message}, and`) }]);
  });

  it('does not uncordon ineligible nodes if those are to be replaced', () => {
    const node = aCordonedNode('n2', 10, { ineligible: true });
    const pool = aPool([aDrainingNode('n2', 10, { node })]);
    const group = aGroup(['n2']);
    expect(planUp(aPoolState({ group }), pool, 1).planned).toMatchObject([{ kind: 'uncordon' }]);
    expect(planUp(aPoolState({ group, replaceIneligible: true }), pool, 1).planned).toMatchObject([
      { kind: 'increase' },
    ]);
    const eligible = aPool([draining]);
    expect(planUp(aPoolState({ group, replaceIneligible: true }), eligible, 1).planned).toEqual([uncordon]);
  });
});

describe('machines that have not joined', () => {
  const poolStateOf = (late: Readonly<Record<string, number>>, machines = Object.keys(late)) =>
    aPoolState({
      group: aGroup([], { instances: new Map(machines.map((instance) => [instance, 'InService'])) }),
      ledger: {
        version: 1,
        pendingDeletions: [],
        unjoined: Object.entries(late).map(([instance, minutes]) => ({ instance, since: ago(minutes) })),
      },
    });

  it('are stored in the order in which they appeared, then by id', () => {
    const late = { 'i-3': 20, 'i-1': 20, 'i-2': 30 };
    const machines = ['i-3', 'i-5', 'i-1', 'i-4', 'i-2'];
    const { findings, remember } = checkJoins(poolStateOf(late, machines));
    expect(remember).toEqual([
      { instance: 'i-2', since: ago(30) },
      { instance: 'i-1', since: ago(20) },
      { instance: 'i-3', since: ago(20) },
      { instance: 'i-4', since: NOW },
      { instance: 'i-5', since: NOW },
    ]);
    expect(checkJoins(poolStateOf(late, machines.toReversed())).remember).toEqual(remember);
    expect(findings).toEqual([
      {
        reason: 'NodesNotJoining',
        message: expect.stringMatching(/run for 15 minutes or more .* as nodes: i-2, i-1, i-3\. .*--instance-id i-2`/),
      },
    ]);
  });

  it('are forgotten once they have joined', () => {
    expect(checkJoins(poolStateOf({ 'i-1': 14, 'i-2': 14 }, ['i-1'])).remember).toEqual([
      { instance: 'i-1', since: ago(14) },
    ]);
  });

  it('are stored up to the limit SCALER.unjoinedRemembered', () => {
    const machines = Array.from({ length: SCALER.unjoinedRemembered + 1 }, (_, at) => `i-${at}`);
    expect(checkJoins(poolStateOf({}, machines)).remember).toHaveLength(SCALER.unjoinedRemembered);
  });

  it('cause no warning and no write if there are none, or if known ones still have time', () => {
    expect(checkJoins(aPoolState({ group: aGroup([]) }))).toEqual({ findings: [] });
    expect(checkJoins(poolStateOf({ 'i-1': 14 }))).toEqual({ findings: [] });
  });

  it('keep a stored time that is up to one minute ahead of the clock', () => {
    expect(checkJoins(poolStateOf({ 'i-1': -1 }))).toEqual({ findings: [] });
    expect(checkJoins(poolStateOf({ 'i-1': -1.001 })).remember).toEqual([{ instance: 'i-1', since: NOW }]);
  });
});

describe('the plan of a tick', () => {
  const nodes = [aNode('n1'), aNode('n2')];
  const kindsOf = (poolState: Parameters<typeof planTick>[0]) =>
    planTick(poolState, cronTimes).planned.map(({ kind }) => kind);

  it.each([
    ['paused', { spec: aSpec({ replicas: 0, paused: true }), group: aGroup(['n1', 'n2']) }, 'Paused'],
    ['being changed by its cloud', { group: aGroup(['n1', 'n2'], { steady: false }) }, 'ProviderFrozen'],
  ])('for a pool that is %s has no actions', (_, fields, idleReason) => {
    const { planned, findings, beyondProvider, ...plan } = planTick(
      aPoolState({ snapshot: aSnapshot({ nodes }), ...fields }),
      cronTimes,
    );
    expect({ planned, findings, beyondProvider }).toEqual({ planned: [], findings: [], beyondProvider: false });
    expect(plan.idleReason).toBe(idleReason);
  });

  it('is empty if there is nothing to do', () => {
    const poolState = aPoolState({
      snapshot: aSnapshot({ nodes }),
      group: aGroup(['n1', 'n2']),
      spec: aSpec({ replicas: 2 }),
    });
    expect(planTick(poolState, cronTimes)).toMatchObject({ planned: [], findings: [], beyondProvider: false });
  });

  it.each([
    ['reports why machines could not be launched while some are pending', 3, ['CapacityShortage']],
    ['no longer reports that once none is pending', 2, []],
  ])('%s', (_, desired, reasons) => {
    const group = aGroup(['n1', 'n2'], { desired, shortage: 'no capacity in eu-west-1a' });
    const plan = planTick(
      aPoolState({ snapshot: aSnapshot({ nodes }), group, spec: aSpec({ replicas: 3 }) }),
      cronTimes,
    );
    expect(plan.findings.map(({ reason }) => reason)).toEqual(reasons);
    for (const { message } of plan.findings) expect(message).toContain('launched: no capacity in eu-west-1a. The');
  });

  it('deletes game servers on draining and newly cordoned nodes, unless the machine is already terminating', () => {
    const gameServers = ['n1', 'n2', 'n3'].map((node, at) => aServer(`g${at}`, node));
    const group = aGroup(['n1', 'n2', 'n3'], { desired: 2 });
    const plan = planTick(
      aPoolState({
        snapshot: aSnapshot({ nodes: [aNode('n1'), aCordonedNode('n2', 0), aCordonedNode('n3', 0)], gameServers }),
        group: { ...group, instances: new Map(group.instances).set('i-3', 'Terminating') },
        spec: aSpec({ replicas: 0 }),
      }),
      cronTimes,
    );
    const drains = plan.planned.flatMap((intent) => (intent.kind === 'delete-servers' ? intent.nodes : []));
    expect(drains.map(({ node }) => node.name)).toEqual(['n2', 'n1']);
  });

  describe('with ineligible nodes to replace and one node too many', () => {
    const ineligible = ['n1', 'n2', 'n3'].map((name) => aNode(name, { ineligible: true }));
    const spec = aSpec({ replicas: 2 });

    it('requests machines and cordons in the same tick', () => {
      const group = aGroup(['n1', 'n2', 'n3']);
      const poolState = aPoolState({
        snapshot: aSnapshot({ nodes: ineligible }),
        group,
        spec,
        replaceIneligible: true,
      });
      expect(kindsOf(poolState)).toEqual(['increase', 'cordon']);
    });

    it('cordons nothing in a tick that uncordons a node, so the two do not undo each other', () => {
      const group = aGroup(['n1', 'n2', 'n3', 'n4']);
      const nodes = [...ineligible, aCordonedNode('n4')];
      const poolState = aPoolState({ snapshot: aSnapshot({ nodes }), group, spec, replaceIneligible: true });
      const { planned, findings } = planTick(poolState, cronTimes);
      expect(planned.map(({ kind }) => kind)).toEqual(['uncordon', 'increase']);
      expect(findings).toEqual([]);
    });
  });

  it('does not change a node that is being deleted, not even its annotations', () => {
    const { annotations } = aCordonedNode('n1');
    const undated = { annotations: { [NODE_ANNOTATIONS.cordonedBy]: OBJECT }, unschedulable: true, deleting: true };
    const deleted = [aNode('n1', { annotations, deleting: true }), aNode('n2', undated)];
    const group = aGroup(['n1', 'n2']);
    expect(
      kindsOf(aPoolState({ snapshot: aSnapshot({ nodes: deleted }), group, spec: aSpec({ replicas: 0 }) })),
    ).toEqual([]);
  });
});
