import { describe, expect, it } from 'vitest';
import type { NodeId, ServiceId } from '../../lib/ids.ts';
import type { PlanInput } from '../../lib/model/plan.ts';
import type { Evaluation } from '../../lib/scheduler/ports.ts';
import type { EpochMs } from '../../lib/time.ts';
import { PROD } from '../support/builders.ts';
import { Bed, type Call } from './bed.ts';
import { VOLUME, withWeb } from './services.ts';
import type { ServiceSetup } from './world.ts';

const WEB = { pool: PROD, serviceId: 'web' as ServiceId };
const names = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`);
const sizesOf = (plans: readonly PlanInput[]): number[] => plans.map(({ placements = [] }) => placements.length);
const countOf = (bed: Bed, call: Call): number => bed.calls.filter((one) => one === call).length;

/** Forgets all messages, calls and plans so far. */
function cleared(bed: Bed): Bed {
  bed.queue = [];
  bed.calls.length = 0;
  bed.sent.length = 0;
  return bed;
}

/** The first plan loses a race for its first node. Answers that node. */
function loseFirstRace(bed: Bed): () => string | undefined {
  let lost: string | undefined;
  bed.transport = (plan) => {
    if (lost) return bed.apply(plan);
    lost = plan.placements?.[0]?.nodeId ?? '';
    return bed.losingRace(lost, () => bed.apply(plan));
  };
  return () => lost;
}

describe('a service that is changed while its first round is placed', () => {
  it.each<[string, (bed: Bed) => void, number]>([
    ['scaled down', (bed) => bed.define('web', { replicas: 5 }), 5],
    ['removed', (bed) => bed.remove('web'), 0],
  ])('gets no further task once it is %s', async (_name, change, left) => {
    const bed = new Bed({ nodes: 20 });
    bed.define('web', { replicas: 160, cpu: 1 });
    bed.transport = (plan) => {
      if (bed.sent.length === 1) change(bed);
      return bed.apply(plan);
    };
    await bed.run();
    expect([bed.history('web').length, bed.live('web').length]).toEqual([100, left]);
  });
});

describe('one lost race', () => {
  it('rejects only the slots of its node, and does not count against it', async () => {
    const bed = new Bed({ nodes: 20 });
    bed.define('web', { replicas: 60, cpu: 1 });
    const lost = loseFirstRace(bed);
    await bed.evaluate(WEB);
    expect([sizesOf(bed.sent), bed.live('web').length, bed.windows.size]).toEqual([[60, 3], 60, 0]);
    expect(bed.where('web')).not.toContain(lost());
    expect(bed.records.get('web')).toMatchObject({ stalls: 0, unsettled: '', todo: '' });
  });

  it('leaves a zone the share that still fits there', async () => {
    const inZone = (zone: string) => ({ capacity: { cpu: 40 }, labels: { zone } });
    const bed = new Bed({ nodes: { a: inZone('a'), b: inZone('b') } });
    bed.define('web', { replicas: 40, cpu: 1, spread: ['zone'] });
    const rival = { taskId: 'rival', serviceId: 'rival', slot: 1, nodeId: 'a', resources: { cpu: 21 } };
    bed.transport = async (plan) => {
      if (bed.sent.length === 1) await bed.apply({ placements: [rival] });
      return bed.apply(plan);
    };
    await bed.evaluate(WEB);
    expect(bed.where('web')).toEqual([...Array(19).fill('a'), ...Array(21).fill('b')]);
  });

  it('stops no task of a lost node whose successor it has rejected', async () => {
    const bed = cleared(await withWeb({ replicas: 20, cpu: 1 }, { nodes: 10 }));
    for (const node of names(4, 'n')) bed.changeNode(node, { status: 'down' });
    loseFirstRace(bed);
    const live: number[] = [];
    bed.observe = () => live.push(bed.live('web').length);
    await bed.run();
    expect([bed.sent.length, sizesOf(bed.sent)[0], new Set(live)]).toEqual([2, 8, new Set([20])]);
    expect(bed.where('web').filter((node) => names(4, 'n').includes(node))).toEqual([]);
  });
});

describe('the rounds of an evaluation', () => {
  it.each([
    [500, [100, 600]],
    [2_000, [100, 200, 400]],
    [5_000, [100, 80, 64, 51, 50]],
  ])('follow an applier that answers after %i ms', async (ms, sizes) => {
    const bed = new Bed({ nodes: 20 });
    bed.define('web', { replicas: 700 });
    bed.transport = (plan) => {
      bed.now += ms;
      return bed.apply(plan);
    };
    await bed.evaluate(WEB, { deadline: (bed.now + 25_000) as EpochMs });
    expect(sizesOf(bed.sent)).toEqual(sizes);
  });

  it('begin smaller after a plan that had no result', async () => {
    const bed = new Bed({ nodes: 20 });
    bed.define('web', { replicas: 200 });
    bed.transport = async () => undefined;
    await bed.run();
    bed.transport = (plan) => bed.apply(plan);
    expect(sizesOf((await bed.run(1)).sent)).toEqual([100, 0, 50, 150]);
  });

  it('are few for many slots that find no room', async () => {
    const bed = new Bed();
    bed.define('web', { replicas: 2_000, cpu: 11 });
    await bed.evaluate(WEB);
    expect([countOf(bed, 'snapshot'), bed.blocked.get('web')?.needs[0]?.slots]).toEqual([3, '1-2000']);
  });

  it('are decided once beside a hold and a silent node', async () => {
    const bed = new Bed({ nodes: 3 });
    bed.define('logs', { mode: 'global', cpu: 1 });
    bed.unheard.add('n1');
    bed.define('web', { replicas: 5 });
    let ids = 0;
    await bed.evaluate(WEB, { newId: () => `own${++ids}` });
    expect([ids, bed.where('web').includes('n1')]).toEqual([5 + 1, false]);
  });

  it('read the mark of the volumes once', async () => {
    const bed = cleared(await withWeb({ mounts: VOLUME }, { nodes: 4 }));
    bed.define('web', { replicas: 150 });
    const store = Reflect.get(bed, 'store').call(bed);
    const hasMark: boolean[] = [];
    const readVolumes = (pool: string, volumes: string[]) => {
      hasMark.push(volumes.includes(''));
      return store.readVolumes(pool, volumes);
    };
    await bed.evaluate(WEB, { store: { ...store, readVolumes } });
    expect(hasMark).toEqual([true, false]);
  });
});

describe('a slot above those that the service has had', () => {
  it('is read only if the index shows a task in it, or a message names it', async () => {
    const bed = await withWeb({ replicas: 5 });
    await bed.apply({ placements: [{ taskId: 'theirs', serviceId: 'web', slot: 12, nodeId: 'n1' }] });
    cleared(bed).define('web', { replicas: 30 });
    await bed.evaluate({ ...WEB, slots: ['web#20'] });
    expect([countOf(bed, 'readUsedSlots'), countOf(bed, 'readSlots')]).toEqual([1, 2]);
    expect([bed.live('web').length, bed.live('web#12').length]).toEqual([30, 1]);
  });

  it('waits for the task of a removed service that has not ended yet', async () => {
    const bed = await withWeb({ replicas: 10 });
    bed.agent = () => undefined;
    bed.remove('web');
    expect((await bed.run()).definitions.size).toBe(0);
    bed.define('web');
    expect((await bed.run()).live('web').map(({ desiredState }) => desiredState)).toEqual(Array(10).fill('ready'));
  });

  it('is read once a plan for it may have taken effect, whatever the index shows', async () => {
    const bed = new Bed();
    bed.define('web', { replicas: 10 });
    const store = { ...Reflect.get(bed, 'store').call(bed), readUsedSlots: async () => new Set() };
    bed.transport = (plan) => bed.apply(plan).then(() => undefined);
    await bed.evaluate(WEB, { store });
    bed.transport = (plan) => bed.apply(plan);
    await bed.evaluate(WEB, { store });
    expect([countOf(bed, 'readSlots'), bed.history('web').length]).toEqual([10, 10]);
  });
});

describe('the definitions of a pool', () => {
  const withServices = (count: number, service: ServiceSetup = {}): Bed => {
    const bed = new Bed({ nodes: 4 });
    for (const serviceId of names(count, 's')) bed.define(serviceId, service);
    return bed;
  };
  const readsFor = async (bed: Bed): Promise<number> => {
    const messages = bed.receive().filter(({ serviceId }) => serviceId);
    cleared(bed);
    for (const message of messages) await bed.evaluate(message);
    return countOf(bed, 'readDefinitions');
  };

  it.each<[number, ServiceSetup, number]>([
    [60, {}, 1],
    [60, { cpu: 11 }, 1],
    [10, {}, 10],
  ])('of %i services %j are read %i times', async (count, service, reads) => {
    expect(await readsFor(withServices(count, service))).toBe(reads);
  });

  it('are read again for a service that is newer, and after a second', async () => {
    const bed = await withServices(60).run();
    bed.define('logs', { mode: 'global', cpu: 1 });
    bed.define('web', { cpu: 10 });
    await cleared(bed).evaluate(WEB);
    expect([countOf(bed, 'readDefinitions'), bed.live('web')]).toEqual([1, []]);
    bed.now += 1_001;
    bed.report(bed.live('s1')[0], 'failed');
    expect(await readsFor(bed)).toBe(1);
  });

  it('are read once for a restart', async () => {
    const bed = cleared(await withServices(5).run(2));
    bed.report(bed.live('s1')[0], 'failed');
    expect(countOf(await bed.run(30), 'readDefinitions')).toBe(1);
  });

  it('are read again for a slot that waits for a hold', async () => {
    const bed = withServices(60, { replicas: 0 });
    bed.define('logs', { mode: 'global', cpu: 1 });
    bed.define('web', { cpu: 10 });
    await bed.evaluate(WEB);
    bed.remove('logs');
    expect((await bed.run()).live('web')).toHaveLength(1);
  });
});

describe('the evaluation of a pool', () => {
  async function withBlocked(count: number): Promise<Bed> {
    const bed = new Bed({ nodes: 0 });
    for (const serviceId of names(count, 's')) bed.define(serviceId, { cpu: 10 });
    return cleared(await bed.run());
  }
  const sentOf = (bed: Bed): Evaluation[] => bed.queue.map(({ evaluation }) => evaluation);
  const room = (...nodes: string[]): Evaluation => ({ pool: PROD, room: nodes as NodeId[] });

  it('tests only the nodes that are named, unless one of its messages names none', async () => {
    const bed = await withBlocked(3);
    for (const node of names(3, 'n')) bed.register(node);
    await cleared(bed).evaluate(room('n2'));
    expect(sentOf(bed)).toMatchObject([{ serviceId: 's1', nodes: ['n2'] }]);
    cleared(bed).send(room('n2'));
    bed.send({ pool: PROD });
    for (const message of bed.receive()) await bed.evaluate(message);
    expect(sentOf(bed).map(({ serviceId }) => serviceId)).toEqual(['s1', 's2', 's3']);
  });

  it('tells the services of a lost node before it reads anything else', async () => {
    const bed = await withWeb({ replicas: 2, cpu: 10 });
    bed.define('waiting', { cpu: 10 });
    (await bed.run()).changeNode('n2', { status: 'down' });
    await cleared(bed).evaluate({ pool: PROD, nodes: ['n1', 'n2'] as NodeId[] });
    expect(bed.calls.slice(3, 8)).toEqual(['readTasksOfNode', 'send', 'readTasksOfNode', 'send', 'readNotices']);
    expect(sentOf(bed)).toMatchObject([{ nodes: ['n2'] }, { nodes: ['n1'] }]);
  });

  it('goes on with the other nodes in a new message when its turn is over, the lost ones first', async () => {
    const bed = await withWeb({ replicas: 120 }, { nodes: 120 });
    bed.changeNode('n120', { status: 'down' });
    bed.beforeCall = (call) => {
      if (call === 'readTasksOfNode') bed.now += 100;
    };
    await cleared(bed).evaluate({ pool: PROD, nodes: names(120, 'n') as NodeId[] });
    expect(sentOf(bed).map(({ serviceId, nodes = [] }) => [serviceId, nodes.length, nodes[0]])).toEqual([
      ['web', 1, 'n120'],
      ['web', 50, 'n1'],
      [undefined, 69, 'n51'],
    ]);
  });

  it.each([room('n1'), { pool: PROD }])(
    'goes on with the other blocked services after its deadline: %j',
    async (first) => {
      const bed = await withBlocked(3);
      bed.define('s3', { cpu: 5 });
      (await bed.run()).register('n1', { capacity: { cpu: 5 } });
      cleared(bed).send(first);
      const seen: unknown[] = [];
      for (let [message] = bed.receive(); message; [message] = bed.receive()) {
        seen.push(message.serviceId ?? message.from?.serviceId);
        if (!message.serviceId) await bed.evaluate(message, { deadline: bed.now as EpochMs });
      }
      expect(seen).toEqual([undefined, 's2', 's3', 's3']);
    },
  );
});

describe('volumes', () => {
  it('that have too many copies to store are logged', async () => {
    const bed = await withWeb({ mounts: VOLUME });
    const volume = bed.volumeCopies.get('data');
    const forgotten = names(10_000, 'a-long-gone-node-').map((nodeId) => ({ nodeId: nodeId as NodeId, at: 0 }));
    if (volume) bed.volumeCopies.set('data', { ...volume, uses: [], forgotten });
    const logged: unknown[] = [];
    await bed.evaluate({ ...WEB, slots: ['web#1'] }, { log: (_message, fields) => logged.push(fields) });
    expect(logged).toEqual([{ pool: PROD, volume: 'data' }]);
  });

  it('that others keep writing end the takeover of pins after five tries', async () => {
    const bed = await withWeb({ mounts: VOLUME });
    cleared(bed).volumeCopies.clear();
    const store = { ...Reflect.get(bed, 'store').call(bed), writeVolume: async () => false };
    await expect(bed.evaluate({ ...WEB, all: true }, { store })).rejects.toThrow('keep writing the volumes of web');
    expect(countOf(bed, 'writeVolume')).toBe(5);
  });
});
