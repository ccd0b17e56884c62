import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { CallError } from '../../lib/errors.ts';
import { validateSpecs } from '../../lib/node-scaler/report/accept.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import { ClusterBed } from '../beds/scaler-cluster.ts';
import { aGamePod, ago } from '../beds/scaler-plain.ts';
import { changeGroup, did, drainingPool, settledPool } from '../beds/scaler-pool.ts';
import { registered } from '../beds/scaler-registered.ts';

/** Rules of the node scaler that are each right alone, and have to be right together. */

const ROTATING = { rotate: { annotation: 'replace' } };

describe('a draining node that a person uncordons and cordons again is left alone', () => {
  const brakes = {
    pause: (bed: ClusterBed, paused: boolean) => Object.assign(bed.extra, { paused }),
    hold: (bed: ClusterBed, isOn: boolean) => bed.annotate('n2', NODE_ANNOTATIONS.hold, isOn ? 'dump' : undefined),
  };

  it.each([
    ['pause', 1],
    ['hold', 2],
  ] as const)('after a %s, at a target of %i', async (brake, replicas) => {
    const bed = new ClusterBed();
    bed.replicas = replicas;
    bed.drain('n2');
    brakes[brake](bed, true);
    bed.changeNode('n2', { unschedulable: false });
    await bed.pass();
    bed.changeNode('n2', { unschedulable: true });
    brakes[brake](bed, false);
    await bed.pass(2);
    expect(bed.status().holds).toEqual([{ node: 'n2', reason: 'somebody else cordoned it' }]);
  });
});

describe('a GameServerNode that is edited to name the pool of a younger one', () => {
  const specOf = (nodegroups: string) => ({ replicas: 1, config: { nodegroups } });
  const edited = (name: string, minutes: number, nodegroups: string) => ({
    name,
    createdAt: ago(minutes),
    spec: specOf(nodegroups),
    memory: { lastValid: { generation: 1, spec: specOf(name) } },
  });

  it.each([
    ['arena', 'arena', ['arena']],
    ['lobby,arena', 'new,arena', ['arena']],
    ['arena', 'lobby', ['lobby', 'arena']],
  ])(
    'gets that group only if the younger one no longer names it (older: %s, younger: %s)',
    (ofLobby, ofArena, acting) => {
      const judged = validateSpecs([edited('lobby', 9, ofLobby), edited('arena', 1, ofArena)], cronTimes);
      expect(judged.flatMap((one) => ('outcome' in one ? [] : one.name))).toEqual(acting);
    },
  );
});

describe('tasks of Berth', () => {
  it('keep their node while a lifecycle hook lets its machine run', async () => {
    const { bed, registry } = await registered(1, 0);
    registry.change('eu', 'n1', { tasks: 1 });
    await did(bed);
    changeGroup(bed, { instances: new Map([['i-1', 'Terminating:Wait']]) });
    expect(await did(bed)).toEqual([]);
    bed.setReady('n1', false);
    expect(await did(bed)).toEqual(['node-deleted n1', 'unregistered n1']);
  });

  it('keep their protection from scale-in while they cannot be read', async () => {
    const { bed, registry } = await registered(1);
    bed.extra.protectFromScaleIn = true;
    registry.change('eu', 'n1', { tasks: 1 });
    expect((await bed.tick())?.report.actions).toMatchObject([{ kind: 'protected' }]);
    registry.before = () => {
      throw new CallError('unknown', 'Timeout', 'no answer');
    };
    expect(await did(bed)).toEqual([]);
  });
});

describe('a rotation', () => {
  it('does not take an ineligible node as a replacement, which would be cordoned again', async () => {
    const { bed, registry } = await registered(2, 1);
    registry.change('eu', 'n2', { ineligible: true, tasks: 1 });
    expect(await did(bed)).toEqual(['cordoned n2']);
    Object.assign(bed.extra, ROTATING);
    bed.annotate('n1', 'replace', 'true');
    expect(await did(bed)).toEqual(['increased 1']);
  });

  it('does not begin while many nodes are NotReady', async () => {
    const bed = settledPool(3, 3, ROTATING);
    bed.annotate('n1', 'replace', 'true');
    for (const node of ['n2', 'n3']) bed.setReady(node, false);
    expect(await did(bed)).toEqual([]);
  });

  it.each<[string, object, object]>([
    ['maxMachineHoursPerDay is used up', { maxMachineHoursPerDay: 1 }, {}],
    ['maxNodesUpPerTick is 0', { maxNodesUpPerTick: 0 }, {}],
    ['launches are suspended', {}, { replacementSuspended: ['Launch'] }],
    ['AWS has no machines', { replicas: 3 }, { desired: 3, shortage: 'InsufficientInstanceCapacity' }],
  ])('uncordons the old node to reach the target if %s', async (_, spec, group) => {
    const bed = new ClusterBed();
    bed.extra = { ...ROTATING, ...spec };
    await bed.run();
    bed.later(3_600_000);
    bed.drain('n2');
    bed.annotate('n2', 'replace', 'true');
    bed.addServer('n2', 'Allocated');
    changeGroup(bed, group);
    await bed.pass(2);
    const { uncordoned, cordoned } = bed.takeLog();
    expect([uncordoned, cordoned]).toEqual([['n2'], []]);
  });
});

it('sessions are warned of an interruption before a drain can use up the tick', async () => {
  const bed = drainingPool();
  bed.addNode();
  const [session, spare] = [bed.addServer('n3', 'Allocated'), bed.addServer('n2', 'Ready')];
  bed.changeNode('n3', { announced: { kind: 'ending', what: 'a Spot interruption' } });
  expect(await did(bed)).toEqual(['cordoned n3', `session-warned ${session}`, `server-deleted ${spare}`]);
});

it('a pool remembers its own taints while it has no nodes', async () => {
  const bed = settledPool(2, 0);
  const taints = [{ key: 'games', effect: 'NoSchedule' }];
  for (const node of ['n1', 'n2']) bed.changeNode(node, { taints });
  for (let minute = 0; minute < 3; minute++) await did(bed);
  bed.replicas = 1;
  bed.changeNode(bed.addNode(), { taints });
  expect((await bed.tick())?.status.nodes).toMatchObject({ active: 1, pending: 0 });
});

describe('a node group that does not grow for Pending game servers', () => {
  it('reports BufferShort if placesPerNode counts room that they cannot use', async () => {
    const bed = new ClusterBed();
    bed.extra = { buffer: { places: 2, placesPerNode: 50 } };
    const waiting = { since: ago(1), nodeSelector: {}, tolerations: [] };
    bed.world.pods.set('default/waits', aGamePod('', { nodeName: undefined, waiting }));
    await bed.pass(16);
    expect(bed.condition('Valid')?.message).not.toContain('bufferSize');
    expect(bed.condition('Degraded')).toMatchObject({
      reason: 'BufferShort',
      message: expect.stringContaining('placesPerNode'),
    });
  });
});
