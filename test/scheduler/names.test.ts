import { expect, it } from 'vitest';
import type { ServiceId } from '../../lib/ids.ts';
import { MAX_ADDRESSES_PER_NAME } from '../../lib/model/service-names.ts';
import { TEMPLATE_KEYS_LABELS } from '../../lib/model/template-keys.ts';
import type { SchedulerRecord } from '../../lib/scheduler/record.ts';
import { servingTasksOf } from '../../lib/scheduler/serving.ts';
import { PROD } from '../support/builders.ts';
import { Bed } from './bed.ts';
import { START_FIRST } from './services.ts';
import type { ServiceSetup } from './world.ts';

const DB = { pool: PROD, serviceId: 'shop_db' as ServiceId };
const NETWORKS = [{ name: 'shop_default', aliases: ['db', 'postgres'] }];
const PORT = { published: 5432, target: 5432 };
const at = (ip: string) => ({ addresses: [{ ip }] });

function withDb(service: ServiceSetup = {}, nodes = 2): Bed {
  const all = Array.from({ length: nodes }, (_, index) => [`n${index + 1}`, at(`10.0.0.${index + 1}`)]);
  const bed = new Bed({ nodes: Object.fromEntries(all) });
  bed.define('shop_db', { networks: NETWORKS, ports: [PORT], ...service });
  return bed;
}

const addressesIn = (bed: Bed) => bed.stampedNames.get('shop_db')?.addresses;

it('follows the nodes of the serving tasks, and goes with its service', async () => {
  const bed = await withDb({ replicas: 2 }).run();
  expect([...bed.stampedNames.values()]).toEqual([
    {
      serviceId: 'shop_db',
      stack: 'shop',
      networks: NETWORKS,
      addresses: ['10.0.0.1', '10.0.0.2'],
      ports: ['5432/tcp'],
    },
  ]);
  bed.register('n1', at('10.0.0.9'));
  expect(addressesIn(await bed.run())).toEqual(['10.0.0.2', '10.0.0.9']);
  bed.register('n1', { ...at('10.0.0.9'), labels: { 'berth.driver.container': 'unresponsive' } });
  expect(addressesIn(await bed.run())).toEqual(['10.0.0.2']);
  bed.changeNode('n2', { status: 'down' });
  expect(addressesIn(await bed.run())).toEqual([]);
  bed.remove('shop_db');
  expect((await bed.run()).stampedNames.size).toBe(0);
});

it.each<[boolean, string[]]>([
  [false, []],
  [true, ['10.0.0.1']],
])('with resolveBeforeHealthy %s, a task that is not healthy yet gives %j', async (resolveBeforeHealthy, addresses) => {
  const bed = withDb({ resolveBeforeHealthy }, 1);
  bed.register('n1', { ...at('10.0.0.1'), labels: { ...TEMPLATE_KEYS_LABELS } });
  bed.agent = () => undefined;
  expect(addressesIn(await bed.run())).toEqual(addresses);
});

it('leads to the old task alone while its successor starts', async () => {
  const bed = await withDb({ update: START_FIRST }).run();
  const before = addressesIn(bed);
  bed.agent = () => undefined;
  bed.define('shop_db', { image: 'v2' });
  await bed.run(10);
  expect([bed.where('shop_db'), addressesIn(bed)]).toEqual([['n1', 'n2'], before]);
});

it('leaves out a node that is down before its task is stopped', async () => {
  const bed = await withDb({ replicas: 2 }).run();
  const tasks = [...bed.tasks.values()];
  bed.changeNode('n1', { status: 'down' });
  expect(servingTasksOf(tasks, bed.nodes, bed.templates).map(({ node }) => node.nodeId)).toEqual(['n2']);
});

it('tells the agents also if the evaluation is killed before the stamp', async () => {
  const bed = await withDb({}, 1).run();
  bed.register('n1', at('10.0.0.9'));
  bed.beforeCall = (call) => (call === 'stampNames' ? Promise.reject(new Error('killed')) : undefined);
  await expect(bed.evaluate(DB)).rejects.toThrow('killed');
  bed.beforeCall = () => undefined;
  await bed.evaluate(DB);
  expect(addressesIn(bed)).toEqual(['10.0.0.9']);
});

it('corrects what a late evaluation writes after another has found nothing to change', async () => {
  const bed = await withDb({}, 1).run();
  bed.register('n1', at('10.0.0.9'));
  bed.beforeCall = async (call) => {
    if (call !== 'writeRecord') return;
    bed.beforeCall = () => undefined;
    bed.register('n1', at('10.0.0.1'));
    await bed.run();
  };
  await bed.evaluate(DB);
  expect(addressesIn(bed)).toEqual(['10.0.0.9']);
  expect(addressesIn(await bed.run())).toEqual(['10.0.0.1']);
});

it('keeps the node of a global job that is allowed to finish there', async () => {
  const bed = await withDb({ mode: 'global-job' }).run();
  bed.define('shop_db', { constraints: [{ key: 'node.id', is: '!=', value: 'n1' }] });
  expect(addressesIn(await bed.run())).toEqual(['10.0.0.1', '10.0.0.2']);
});

it('gives the address that a port is bound to, and never a loopback address', async () => {
  const bed = await withDb({}, 1).run();
  bed.register('n1', at('127.0.0.1'));
  expect(addressesIn(await bed.run())).toEqual([]);
  bed.register('n1', { addresses: [{ ip: '10.0.0.1' }, { ip: '10.1.0.1' }] });
  bed.define('shop_db', { ports: [{ ...PORT, hostIp: '10.1.0.1' }] });
  expect(addressesIn(await bed.run(10))).toEqual(['10.1.0.1']);
});

it.each<[string, ServiceSetup]>([
  ['another number', { ports: [{ ...PORT, published: 15432 }] }],
  ['a loopback address', { ports: [{ ...PORT, hostIp: '127.0.0.1' }] }],
  ['a chosen port', { ports: [], chosenPorts: [{ target: 5432 }] }],
])(
  'a service with %s has a name without addresses, and reads no more than one without ports',
  async (_what, service) => {
    const [bed, plain] = [await withDb(service).run(), await withDb({ ports: [] }).run()];
    expect(bed.stampedNames.get('shop_db')).toMatchObject({ networks: NETWORKS, addresses: [], isLocal: true });
    expect(bed.calls).toEqual(plain.calls);
  },
);

it('a service without a network has no name', async () => {
  const bed = await withDb({ networks: [] }).run();
  expect(bed.names.size).toBe(0);
  expect(bed.calls).not.toContain('stampNames');
});

it('lists a new port only when every address has it', async () => {
  const bed = await withDb({ replicas: 2, update: { delaySeconds: 60 } }).run();
  bed.define('shop_db', { ports: [PORT, { published: 53, target: 53, protocol: 'udp' }] });
  expect((await bed.run(20)).stampedNames.get('shop_db')?.ports).toEqual(['5432/tcp']);
  expect((await bed.run(120)).stampedNames.get('shop_db')?.ports).toEqual(['5432/tcp', '53/udp']);
});

it('gives a service of an earlier release its name in the hourly pass, without a plan', async () => {
  const bed = await withDb({}, 1).run();
  const { serviceName: _name, ...earlier } = bed.records.get('shop_db') as SchedulerRecord;
  bed.records.set('shop_db', earlier);
  for (const list of [bed.names, bed.stampedNames]) list.clear();
  const plans = bed.sent.length;
  expect([addressesIn(await bed.pass()), bed.sent.length]).toEqual([['10.0.0.1'], plans]);
});

it.each(['replicated', 'global'] as const)('one restart of a %s service reads as much at any size', async (mode) => {
  const reads = [];
  for (const replicas of [20, 50]) {
    const bed = await withDb({ mode, replicas }, replicas).run();
    bed.calls.length = 0;
    const named = addressesIn(bed) ?? [];
    const task = bed.live('shop_db').find(({ nodeId }) => !named.includes(`10.0.0.${nodeId.slice(1)}`));
    bed.report(task, 'failed');
    await bed.run(10);
    expect([named.length, addressesIn(bed)]).toEqual([MAX_ADDRESSES_PER_NAME, named]);
    expect(bed.calls).not.toContain('stampNames');
    reads.push(bed.calls.length);
  }
  expect(reads[1]).toBe(reads[0]);
});

it('lists the only task as leaving while its successor waits on the same node', async () => {
  const bed = await withDb({}, 1).run(20);
  bed.agent = () => undefined;
  bed.define('shop_db', { image: 'v2' });
  expect((await bed.run(10)).stampedNames.get('shop_db')).toMatchObject({ addresses: [], leaving: ['10.0.0.1'] });
  bed.agent = (_task, usual) => (usual === 'shutdown' ? usual : undefined);
  expect((await bed.run(10)).stampedNames.get('shop_db')?.leaving).toBeUndefined();
});
