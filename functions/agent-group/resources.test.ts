import { afterAll, beforeAll, expect, test } from 'vitest';
import { agentTables } from '../../lib/client/registry/agent-tables.ts';
import type { NodeId, PoolName } from '../../lib/ids.ts';
import { declareAgentGroup, deleteAgentGroup, readAgentGroups } from '../../lib/store/agent-group-items.ts';
import { type RunningBerth, startRunningBerth } from '../../test/beds/running-berth.ts';
import { GroupMachines } from '../../test/doubles/group-machines.ts';
import { changeResource, type ResourceRequest } from './resources.ts';

type Prefix = 'Berth' | 'Staging';
const beds = {} as Record<Prefix, RunningBerth>;

beforeAll(async () => {
  beds.Berth = await startRunningBerth();
  beds.Staging = await startRunningBerth();
}, 60_000);
afterAll(() => Promise.all(Object.values(beds).map((bed) => bed.stop())));

const connectionOf = (prefix: Prefix) => ({ ...beds[prefix].connection, shards: new Map() });
const tableOf = (prefix: Prefix) => ({ dynamo: beds[prefix].connection.dynamo, table: 'Scheduler' });
const recordOf = async (prefix: Prefix, name: string) =>
  (await readAgentGroups(tableOf(prefix))).groups.find(({ declared }) => declared.name === name)?.declared;

/** A group of the deployment `Berth` with the machines i-1 and i-2. Its pool has the same name, in both deployments. */
async function deployed(name: string, more: object = {}) {
  const aws = Object.assign(new GroupMachines(), { lateReads: 0 });
  const propertiesOf = (prefix: Prefix) => ({
    ...{ Name: name, Pool: name, InstanceType: 't3.small', AutoScalingGroup: 'asg', Release: 'r1', ...more },
    Settings: JSON.stringify({ labels: {}, spec: {}, logGroup: `/berth/${prefix}/tasks/${name}` }),
  });
  const send = (RequestType: ResourceRequest['RequestType'], prefix: Prefix, before?: Prefix) =>
    changeResource(
      { ...aws.ports, connection: connectionOf(prefix) },
      {
        RequestType,
        ResourceType: 'Custom::BerthAgentGroup',
        ResourceProperties: propertiesOf(prefix),
        ...(before && { OldResourceProperties: propertiesOf(before) }),
      },
    );
  for (const bed of Object.values(beds)) await bed.berth.registerPool({ pool: name, shards: 1 });
  await send('Create', 'Berth');
  for (const id of ['i-1', 'i-2']) aws.machines.add(id);
  return { aws, send };
}

test.each([
  ['default', {}, ['i-2']],
  ['retain', { RemovalPolicy: 'retain' }, ['i-2']],
  ['destroy', { RemovalPolicy: 'destroy' }, []],
])(
  "with the removal policy %s, a removed group keeps a held machine's disk unless it is a trial",
  async (name, policy, kept) => {
    const { aws, send } = await deployed(name, policy);
    const tables = agentTables(connectionOf('Berth'));
    const mark = { pool: name as PoolName, version: 0, cordoned: false };
    await tables.writeMark({ ...mark, nodeId: 'i-1' as NodeId, annotations: {} });
    await tables.writeMark({ ...mark, nodeId: 'i-2' as NodeId, annotations: { 'stable.agones.dev/hold': 'data' } });
    await send('Delete', 'Berth');
    expect([aws.machines.size, aws.keptDisks]).toEqual([0, kept]);
  },
);

test('a group with machines refuses another prefix, but accepts the rollback and an ordinary update', async () => {
  const { aws, send } = await deployed('moved');
  await expect(send('Update', 'Staging', 'Berth')).rejects.toThrow('belong to a Berth with another prefix');
  await send('Update', 'Berth', 'Staging');
  await send('Update', 'Berth', 'Berth');
  expect([aws.machines.size, await recordOf('Staging', 'moved')]).toEqual([2, undefined]);
});

test('a group without machines can get another prefix', async () => {
  const { aws, send } = await deployed('empty');
  aws.machines.clear();
  await send('Update', 'Staging', 'Berth');
  expect(await recordOf('Staging', 'empty')).toMatchObject({ logGroup: '/berth/Staging/tasks/empty' });
});

test('a group with machines cannot move to a restored backup, although that has its record', async () => {
  const { send } = await deployed('restored');
  await declareAgentGroup(tableOf('Staging'), (await recordOf('Berth', 'restored')) as never, beds.Staging.now);
  await expect(send('Update', 'Staging', 'Berth')).rejects.toThrow('another prefix');
  await expect(send('Update', 'Berth', 'Staging')).resolves.toEqual({});
});

test("a deployment under the same prefix restores a group's deleted record", async () => {
  const { send } = await deployed('lost');
  await deleteAgentGroup(tableOf('Berth'), 'lost');
  await send('Update', 'Berth', 'Berth');
  expect(await recordOf('Berth', 'lost')).toMatchObject({ autoScalingGroup: 'asg' });
});

test('a removal after a refused prefix keeps every disk, because the new tables know no volume', async () => {
  const { aws, send } = await deployed('refused');
  await expect(send('Update', 'Staging', 'Berth')).rejects.toThrow('another prefix');
  await send('Delete', 'Staging');
  expect([aws.machines.size, aws.keptDisks]).toEqual([0, ['i-1', 'i-2']]);
});
