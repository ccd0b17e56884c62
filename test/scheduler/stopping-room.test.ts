import { describe, expect, it } from 'vitest';
import { Waiting } from '../../lib/client/services/waiting.ts';
import { GroupsBed } from '../agent-groups/bed.ts';
import { Bed } from './bed.ts';
import { PORT_80, START_FIRST, tick } from './services.ts';
import type { ServiceSetup } from './world.ts';

const NODE = { capacity: { cpu: 4_000, memory: 4_096 } };
const BIND_MOUNT = [{ type: 'bind' as const, source: '/srv/data', target: '/data' }];
const needs = (memory: number): ServiceSetup => ({ reservations: { memory }, stopGraceSeconds: 120 });

/** Stopped tasks that were running need `seconds` to end. */
function stoppingIn<B extends Bed>(bed: B, seconds: number): B {
  const { agent } = bed;
  bed.agent = (task, usual) => {
    const isStopping = usual === 'shutdown' && task.state === 'running';
    return isStopping && bed.now < task.desiredAt + seconds * 1000 ? undefined : agent(task, usual);
  };
  return bed;
}

function handOver(bed: Bed): void {
  bed.define('day', { replicas: 0 });
  bed.define('night', needs(3_000));
}

describe('a stopped task gives up its room while it still runs, so', () => {
  it.each([
    ['has never reported', false],
    ['has reported only its start', true],
  ])('a worker can place another there, if the agent %s', async (_, isReported) => {
    const bed = new Bed({ nodes: { n1: NODE } });
    const ref = (taskId: string) => ({ taskId, serviceId: 'web', slot: 1, nodeId: 'n1' });
    const place = (taskId: string) => bed.apply({ placements: [{ ...ref(taskId), resources: NODE.capacity }] });
    await place('old');
    if (isReported) bed.report(bed.placed.get('old'), 'running');
    expect((await place('early')).status).toBe('rejected');
    await bed.apply({ stops: [ref('old')] });
    expect((await place('new')).status).toBe('applied');
  });

  it('an agent group launches no machine for the service that takes over', async () => {
    const bed = stoppingIn(new GroupsBed({ workers: NODE }), 10);
    bed.define('day', needs(3_000));
    await bed.elapse(20);
    expect([bed.machines.size, bed.running('day')]).toEqual([1, ['v1']]);
    handOver(bed);
    await bed.elapse(5, 2);
    expect([bed.machines.size, bed.running('night')]).toEqual([1, ['v1']]);
  });

  it('berth apply waits until the service that takes over runs', async () => {
    const bed = stoppingIn(new Bed({ nodes: { n1: NODE } }), 30);
    bed.define('day', needs(3_000));
    handOver(await bed.run(20));
    const [waiting, giveUpAt] = [new Waiting(), bed.now + 60_000];
    do await bed.run(1);
    while (!waiting.isOver(bed.status('night'), 5, bed.now) && bed.now < giveUpAt);
    expect([bed.status('night').condition, bed.running('day')]).toEqual(['running', []]);
  });

  it.each<[string, ServiceSetup, ServiceSetup, ServiceSetup]>([
    ['a scale to 0 and back', needs(3_000), { replicas: 0 }, { replicas: 1 }],
    ['two start-first updates', { ...needs(1_500), update: START_FIRST }, { image: 'v2' }, { image: 'v3' }],
  ])('a replica stays with its bind mount after %s', async (_, service, first, second) => {
    const bed = stoppingIn(new Bed({ nodes: { n1: NODE, n2: NODE } }), 30);
    bed.define('db', { ...service, mounts: BIND_MOUNT });
    const home = (await bed.run(20)).where('db');
    bed.define('db', first);
    expect((await tick(bed, 10)).running('db')).toContain('v1');
    bed.define('db', second);
    await tick(bed, 100);
    expect([bed.where('db'), bed.running('db')]).toEqual([home, [second.image ?? 'v1']]);
  });

  // An agent lets a stopped container serve until the successor that is `ready` beside it has its image.
  it('the successor of an only replica with a fixed port can pull its image on the same node', async () => {
    const bed = stoppingIn(new Bed({ nodes: { n1: NODE, n2: NODE } }), 100);
    bed.define('web', { ...needs(3_000), ports: PORT_80 });
    const home = (await bed.run(20)).where('web');
    bed.define('web', { image: 'v2' });
    await bed.run();
    expect(bed.live('web')).toMatchObject([{ nodeId: home[0], desiredState: 'ready' }]);
    expect(bed.running('web')).toEqual(['v1']);
    await tick(bed, 105);
    expect([bed.where('web'), bed.running('web')]).toEqual([home, ['v2']]);
  });
});
