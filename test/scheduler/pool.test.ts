import { describe, expect, it } from 'vitest';
import type { NodeId } from '../../lib/ids.ts';
import type { EpochMs } from '../../lib/time.ts';
import { PROD } from '../support/builders.ts';
import { Bed } from './bed.ts';
import { only, VOLUME, withWeb } from './services.ts';
import type { ServiceSetup } from './world.ts';

/** The messages that one evaluation of the pool sends, as `service slots nodes +seconds`. */
async function messagesOf(
  bed: Bed,
  about: { nodes?: string[]; room?: string[]; isDraining?: boolean } = {},
): Promise<string[]> {
  bed.queue = [];
  bed.calls.length = 0;
  await bed.evaluate({ pool: PROD, ...(about as { nodes?: NodeId[] }) });
  return bed.queue.map(({ at, evaluation: { serviceId = 'pool', slots = [], nodes = [] } }) =>
    [serviceId, ...slots, ...nodes, ...(at > bed.now ? [`+${(at - bed.now) / 1000}`] : [])].join(' '),
  );
}

describe('the evaluation of a pool', () => {
  it.each<[string, ServiceSetup, object, number]>([
    ['no change', { mode: 'global' }, {}, 1],
    ['room that no service can need', {}, { room: ['n1'] }, 1],
    ['room that may end a drain', { mode: 'global' }, { room: ['n1'], isDraining: true }, 3],
    ['a changed node', {}, { nodes: ['n2'] }, 4],
  ])('reads little for %s', async (_name, service, about, calls) => {
    const bed = await withWeb({ ...only('n1'), ...service });
    expect(await messagesOf(bed, about)).toEqual([]);
    expect(bed.calls).toHaveLength(calls);
  });

  it('names the slots on a changed node, and the node to global services', async () => {
    const bed = await withWeb(only('n1'));
    bed.define('logs', { mode: 'global', ...only('n2') });
    await bed.run();
    await bed.apply({ placements: [{ taskId: 'theirs', serviceId: 'web', slot: 7, nodeId: 'n1' }] });
    await bed.apply({ evalId: 'mine', placements: [{ taskId: 'too', serviceId: 'web', slot: 8, nodeId: 'n1' }] });
    expect(await messagesOf(bed, { nodes: ['n1'] })).toEqual(['web web#1 n1', 'logs n1']);
    bed.changeNode('n2', { drain: true });
    expect(await messagesOf(bed, { room: ['n1', 'n2', 'n9'], isDraining: true })).toEqual(['logs n2']);
  });

  it('wakes blocked slots by priority and then by age, and none of a removed service', async () => {
    const bed = new Bed({ nodes: 0 });
    for (const [name, priority] of [
      ['gone', 59],
      ['late', 50],
      ['early', 50],
      ['high', 51],
      ['last', 50],
    ] as const) {
      bed.define(name, { cpu: 5, priority, replicas: 0 });
    }
    for (const name of ['gone', 'early', 'last', 'late', 'high']) {
      bed.define(name, { replicas: 1 });
      await bed.run(1);
    }
    bed.remove('gone');
    bed.register('n1', { capacity: { cpu: 15 } });
    expect((await messagesOf(bed)).sort()).toEqual(['early early#1 n1', 'high high#1 n1', 'last last#1 n1']);
  });

  it('wakes only as many replicas as fit on the first node of an empty pool', async () => {
    const bed = await withWeb({ replicas: 20, cpu: 5 }, { nodes: 0 });
    bed.register('n1');
    expect(await messagesOf(bed, { nodes: ['n1'] })).toEqual(['web web#1 web#2 n1']);
  });

  it('leaves the room of a global service out', async () => {
    const bed = await withWeb({ replicas: 2, cpu: 5 }, { nodes: 0 });
    bed.define('logs', { mode: 'global', cpu: 1 });
    bed.register('n1');
    expect(await messagesOf(bed)).toEqual(['web web#1 n1']);
  });

  it('wakes a pinned slot only for its own node, whatever the others find', async () => {
    const bed = await withWeb({ mounts: VOLUME, replicas: 3, cpu: 10 }, { nodes: 3 });
    const [first = '', second = '', third = ''] = [1, 2, 3].flatMap((slot) => bed.where(`web#${slot}`));
    bed.removeNode(first);
    for (const node of [second, third]) bed.changeNode(node, { status: 'down' });
    for (const task of (await bed.run()).live('web')) bed.report(task, 'failed');
    (await bed.run()).register('n4');
    expect(await messagesOf(bed)).toEqual([]);
    bed.changeNode(third, { status: 'ready' });
    expect(await messagesOf(bed)).toEqual([`web web#3 ${third}`]);
  });

  it('wakes a slot that waits to move only when its own node has changed', async () => {
    const bed = await withWeb({ cpu: 10, ...only('n1') });
    bed.define('web', { cpu: 11 });
    await bed.run();
    expect([await messagesOf(bed, { room: ['n2'] }), await messagesOf(bed, { room: ['n1'] })]).toEqual([
      [],
      ['web web#1 n1'],
    ]);
  });

  it.each([
    ['plan', ['web web#1 n1']],
    ['terminal', []],
  ] as const)('wakes one slot for each changed node on which it may preempt (%s)', async (stopRelease, messages) => {
    const bed = await withWeb({ replicas: 2, cpu: 11 }, { settings: { stopRelease } });
    bed.define('low', { priority: 10, cpu: 1, ...only('n1') });
    await bed.run();
    expect([await messagesOf(bed, { room: ['n2'] }), await messagesOf(bed, { room: ['n1'] })]).toEqual([[], messages]);
  });

  it('wakes at most 500 slots, and names at most 500 in a message', async () => {
    const bed = await withWeb({ replicas: 502 }, { nodes: 0 });
    bed.register('n1');
    expect((await messagesOf(bed)).map((message) => message.split(' ').length)).toEqual([502]);
  });

  it('gives no later service the room of the slots beyond those 500', async () => {
    const bed = await withWeb({ replicas: 505, cpu: 1, priority: 55 }, { nodes: 0 });
    bed.define('later', { replicas: 10, cpu: 1 });
    await bed.run();
    bed.register('n1', { capacity: { cpu: 507 } });
    const slots = (await messagesOf(bed)).join(' ').split(' ');
    expect(slots.filter((name) => name.startsWith('later#'))).toHaveLength(2);
  });

  it('has every blocked slot preempt a weaker service that was first on a new node', async () => {
    const bed = await withWeb({ replicas: 8, cpu: 1, priority: 90 }, { nodes: 0 });
    bed.define('weak', { replicas: 10, cpu: 1 });
    bed.register('n1');
    await bed.run();
    expect([bed.history('weak').length, bed.live('weak').length, bed.live('web').length]).toEqual([10, 2, 8]);
  });

  it.each<[string, number, number, string[], string[]]>([
    ['is named', 0, 901, ['n1'], ['pool n1 +900']],
    ['is due', 0, 0.5, ['n1'], ['pool n1 +1']],
    ['nobody waits for', 0, 60, [], []],
    ['a slot waits for', 1, 900, [], ['pool n1 +900']],
    ['comes too late for a timer', 1, 901, [], []],
    ['has its own timer', 1, 60, ['n2'], []],
  ])('sets a timer for an ineligible node that %s, or none', async (_name, replicas, seconds, nodes, messages) => {
    const bed = await withWeb({ replicas, cpu: 11 });
    bed.changeNode('n1', { eligibility: 'ineligible', eligibleAt: (bed.now + seconds * 1000) as EpochMs });
    expect(await messagesOf(bed, { nodes })).toEqual(messages);
  });
});
