import { UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { nodeRegistry } from '../../lib/client/registry/node-registry.ts';
import type { NodeId, PoolName } from '../../lib/ids.ts';
import { isScalerLabel } from '../../lib/model/owners.ts';
import { BERTH_LABELS } from '../../lib/node-scaler/registration/node-spec.ts';
import { accountKey, profileKey } from '../../lib/store/account-item.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { faultAt } from '../doubles/faults.ts';
import { faultyBerth } from '../doubles/faulty-berth.ts';
import { newPool, ref, taskReport } from './pool.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

const status = (value: string) => ({ kind: 'status', status: value });
const capacity = (cpu: number) => ({ kind: 'capacity', capacity: { cpu } });
const registration = (fields: object = {}) => ({ kind: 'registration', capacity: { cpu: 5 }, ...fields });
const profileOf = async (pool: string, node = 'n1') => (await bed.berth.node(pool, node)).profile;

function passMinute(): void {
  bed.now = (bed.now + 60_000) as EpochMs;
}

/** Changes an item of `n1` as a client does that knows neither times nor owners. */
function asOlderClient(pool: string, keyOf: typeof accountKey, UpdateExpression: string, values?: object) {
  const Key = keyOf(pool as PoolName, 2, 'n1' as NodeId);
  const update = { TableName: bed.database.tables.nodes, Key, UpdateExpression, ExpressionAttributeValues: values };
  const names = UpdateExpression.includes('#agent') ? { ExpressionAttributeNames: { '#agent': 'agent' } } : {};
  return bed.database.client.send(new UpdateCommand({ ...update, ...names }));
}

it.each([
  ['REMOVE labels, addresses', undefined],
  ['SET reservedPorts = :x', { ':x': 7 }],
])('a registration repairs a damaged profile (%s), and the end beside it counts', async (damage, values) => {
  const p = await newPool(bed);
  await p.place([1]);
  await asOlderClient(p.pool, profileKey, damage, values);
  passMinute();
  await p.send('n1', [registration({ labels: { rack: 'r1' } }), taskReport(1, 'failed')]);
  expect(await p.task(1)).toMatchObject({ state: 'failed' });
  expect(await profileOf(p.pool)).toMatchObject({ labels: { rack: 'r1' }, addresses: [], reservedPorts: '' });
});

describe('a late report', () => {
  it('counts in what no newer one says', async () => {
    const p = await newPool(bed);
    await p.send('n1', [registration({ status: 'initializing' })]);
    const late = p.message('n1', [status('ready')]);
    await p.send('n1', [capacity(900)]);
    await bed.deliver(late);
    expect(await p.account()).toMatchObject({ status: 'ready', capacity: { cpu: 900 } });
  });

  it.each(['down', 'ready'] as const)('does not overrule an operator who has set the status %s', async (set) => {
    const p = await newPool(bed);
    const late = p.message('n1', [registration({ status: 'initializing' })]);
    passMinute();
    await bed.berth.setNodeStatus(p.pool, 'n1', set);
    await bed.deliver(late);
    expect(await p.account()).toMatchObject({ status: set, capacity: { cpu: 5 } });
  });

  it('is measured against the last report if an older client has dropped the times', async () => {
    const p = await newPool(bed);
    const late = p.message('n1', [status('down')]);
    await p.send('n1', [status('ready')]);
    await asOlderClient(p.pool, accountKey, 'REMOVE #agent.times');
    await p.send('n1', [capacity(7)]);
    await bed.deliver(late);
    expect(await p.account()).toMatchObject({ status: 'ready', capacity: { cpu: 7 } });
  });
});

describe('a report that overtakes its registration', () => {
  const ROLES = ['AROAAGENTS00000000000', 'AROAOTHERS00000000000'];

  it.each(['trusted', 'verified'] as const)('is told once and tried again, with %s agents', async (agents) => {
    const p = await newPool(bed, { agents, agentRoles: ROLES });
    const first = p.message('n3', [registration({ status: 'initializing' })], `${ROLES[0]}:n3`);
    const second = p.message('n3', [status('ready')], `${ROLES[0]}:n3`);
    const tries = [await bed.deliver(second), await bed.deliver({ ...second, redelivered: true })];
    expect(tries.map(({ failed, codes }) => [failed.size, codes.length])).toEqual([
      [1, 1],
      [1, 0],
    ]);
    await bed.deliver(first);
    expect(await bed.deliver(second)).toMatchObject({ applied: 1, failed: new Map() });
  });

  it('loses no end when the sender changes', async () => {
    const p = await newPool(bed, { agents: 'verified', agentRoles: ROLES });
    const [old, next] = ROLES.map((role) => `${role}:n1`);
    await p.send('n1', [registration()], old);
    await p.place([1, 2]);
    const before = p.message('n1', [taskReport(1, 'failed')], old);
    const again = p.message('n1', [registration()], next);
    const after = p.message('n1', [taskReport(2, 'failed')], next);
    expect((await bed.deliver(after)).failed.size).toBe(1);
    for (const message of [again, before, after]) await bed.deliver(message);
    expect((await p.account()).free.cpu).toBe(5);
    expect((await p.send('n1', [status('down')], old)).codes).toEqual(['wrong-sender']);
  });
});

describe('the registration of an agent', () => {
  it('keeps the labels and reserved ports of an operator, and replaces its own', async () => {
    const p = await newPool(bed);
    const addresses = [{ ip: '10.0.0.1', reservedPorts: '53' }];
    const spec = { pool: p.pool, nodeId: 'n1', capacity: {}, labels: { rack: 'r1' }, reservedPorts: '22', addresses };
    await bed.berth.registerNode(spec);
    await p.send('n1', [registration({ labels: { old: 'x' }, reservedPorts: '23' })]);
    await p.send('n1', [
      registration({ labels: { rack: 'r9', os: 'linux' }, reservedPorts: '80', addresses: [{ ip: '10.0.0.1' }] }),
    ]);
    const profile = await profileOf(p.pool);
    expect(profile).toMatchObject({ reservedPorts: '80,22', addresses });
    expect(profile.labels).toEqual({ rack: 'r1', os: 'linux' });
    const ports = [{ ip: '10.0.0.1', value: 22 }];
    expect((await p.submit({ placements: [{ ...ref(1), ports }] }))?.status).toBe('rejected');
    expect(await bed.berth.labelNode(p.pool, 'n1', { rack: null })).toEqual({
      changed: true,
      labels: { rack: 'r9', os: 'linux' },
    });
  });

  it('keeps a label that is set between its read and its write', async () => {
    const p = await newPool(bed);
    const meanwhile = () => bed.berth.labelNode(p.pool, 'n1', { team: 'a' });
    await faultyBerth(bed, faultAt(3, { meanwhile })).deliver(p.message('n1', [registration({ labels: { os: 'x' } })]));
    expect((await profileOf(p.pool)).labels).toEqual({ team: 'a', os: 'x' });
  });

  it('leaves a node to the node scaler, which sees its own labels and keeps those of others', async () => {
    const p = await newPool(bed);
    const registry = nodeRegistry(bed.connection, { cluster: 'c', allowedPools: ['*'] });
    const labels = { [BERTH_LABELS.registeredBy]: 'c/o', zone: 'a' };
    const spec = { pool: p.pool, nodeId: 'n3', capacity: { cpu: 9 }, labels };
    await registry.register([{ spec }]);
    await p.send('n3', [registration({ cores: [0], labels: { os: 'x', [BERTH_LABELS.instance]: 'i-1' } })]);
    await bed.berth.labelNode(p.pool, 'n3', { team: 'a' });
    const seen = (await registry.list(p.pool)).find(({ nodeId }) => nodeId === 'n3');
    if (!seen) throw new Error('the node is not listed');
    expect(seen.labels).toEqual(labels);
    await registry.register([{ spec: { ...spec, labels: { ...labels, zone: 'b' } }, seen }]);
    const profile = await profileOf(p.pool, 'n3');
    expect([profile.labels, profile.cores]).toEqual([{ ...labels, zone: 'b', os: 'x', team: 'a' }, [0]]);
    expect(Object.values(BERTH_LABELS).filter((name) => !isScalerLabel(name))).toEqual([]);
  });

  it.each([
    [{ rack: 'r2' }, {}],
    [{ [BERTH_LABELS.registeredBy]: 'c/o' }, { [BERTH_LABELS.registeredBy]: 'c/o' }],
  ])('finds the labels %j of an older client without an owner, and keeps %j', async (labels, kept) => {
    const p = await newPool(bed);
    await bed.berth.labelNode(p.pool, 'n1', { rack: 'r1' });
    await asOlderClient(p.pool, profileKey, 'SET labels = :labels ADD revision :one', { ':labels': labels, ':one': 1 });
    await p.send('n1', [registration()]);
    expect((await profileOf(p.pool)).labels).toEqual(kept);
  });
});

it('an operator cannot set the labels of the node scaler, too many, or those of no node', async () => {
  const { pool } = await newPool(bed);
  const many = Object.fromEntries(Array.from({ length: 65 }, (_, at) => [`l${at}`, '']));
  await expect(bed.berth.labelNode(pool, 'n1', { [BERTH_LABELS.uid]: null })).rejects.toThrow('use another name');
  await expect(bed.berth.labelNode(pool, 'n1', many)).rejects.toThrow('64 labels, not 65');
  await expect(bed.berth.labelNode(pool, 'n9', { a: 'b' })).rejects.toThrow('there is no node n9');
  expect(await bed.berth.labelNode(pool, 'n1', { none: null })).toEqual({ changed: false, labels: {} });
});
