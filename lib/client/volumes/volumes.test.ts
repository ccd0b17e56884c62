import { PutCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { berthCommand } from '../../../test/support/command.ts';
import type { NodeId, PoolName, ServiceId } from '../../ids.ts';
import { payloadText } from '../../model/template.ts';
import { unknownVolume, withUse } from '../../model/volume-copies.ts';
import { parsed } from '../../schema.ts';
import { storeImageVolumes } from '../../store/release-item.ts';
import { schedulerKey } from '../../store/scheduler-items.ts';
import { readAllVolumes, writeVolume } from '../../store/volume-copies.ts';
import { type ScheduledServiceInput, VolumeInUseError, VolumeNotFoundError } from '../index.ts';
import { checkedServices, scheduledServicesSchema } from '../services/spec.ts';
import { readMounts } from './mounts.ts';
import { readDefinedServices, withVolumeTable } from './stored.ts';
import { volumeWarnings } from './warnings.ts';

let bed: BerthBed;
let pools = 0;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

const mounting = (
  serviceId: string,
  source: string,
  more: Partial<ScheduledServiceInput> = {},
): ScheduledServiceInput => ({
  serviceId,
  template: { image: serviceId, mounts: [{ type: 'volume', source, target: '/data' }] },
  ...more,
});

/** A pool with `nodes`, and volumes whose uses are written as `NODE SERVICE [SLOT]`. */
async function poolWith(nodes: readonly string[], volumes: Record<string, string[]>) {
  const pool = `p${pools++}` as PoolName;
  await bed.berth.registerPool({ pool, shards: 1 });
  for (const nodeId of nodes) await bed.berth.registerNode({ pool, nodeId, capacity: {} });
  for (const [name, uses] of Object.entries(volumes)) {
    const volume = uses.reduce((before, use) => {
      const [nodeId, serviceId, slot] = use.split(' ') as [NodeId, ServiceId, string?];
      return withUse(before, { nodeId, serviceId, slot: slot ? Number(slot) : undefined });
    }, unknownVolume(name));
    await withVolumeTable(bed.connection, (db) => writeVolume(db, pool, volume));
  }
  return {
    pool,
    berth: (...words: string[]) => berthCommand(bed.env, ['volume', ...words, '--pool', pool]),
    copies: async () =>
      (await bed.berth.volumes(pool)).volumes.flatMap(({ name, copies }) =>
        copies.map(({ nodeId }) => `${name} ${nodeId}`),
      ),
    definitions: async () => (await readDefinedServices(bed.connection, pool)).map(({ definition }) => definition),
    damage: () => {
      const Item = { ...schedulerKey(pool, 'volumes', 'x'), volume: 'broken', uses: 7 };
      return bed.connection.dynamo.send(new PutCommand({ TableName: bed.connection.schedulerTable(), Item }));
    },
  };
}

it('lists each copy with the status of its node and its slots, beside a damaged record', async () => {
  const { pool, berth, damage } = await poolWith(['n1', 'n2'], {
    logs: ['n1 ship'],
    data: ['n2 db 2', 'n1 db 1', 'n1 backup 1', 'n9 db 3'],
  });
  await bed.berth.setNodeStatus(pool, 'n2', 'down');
  await damage();
  expect((await berth('list')).out.split('\n', 7).map((line) => line.replace(/ +/g, ' '))).toEqual([
    'VOLUME NODE NODE STATUS USED BY',
    'data n1 ready db#1, backup#1',
    'data n2 down db#2',
    'data n9 removed db#3',
    'logs n1 ready ship',
    '',
    expect.stringMatching(/^damaged: .*volume broken/),
  ]);
  expect(JSON.parse((await berth('list', '--json')).out).volumes[1]).toEqual({
    name: 'logs',
    copies: [{ nodeId: 'n1', nodeStatus: 'ready', services: ['ship'], slots: [] }],
  });
});

it('lists the volume of a VOLUME below a named one, also before an agent has reported on a new release', async () => {
  const uses = { data: ['n1 db 1', 'n2 db 2'], logs: ['n1 ship'], other: ['n1 db 1'] };
  const { pool, berth, definitions } = await poolWith(['n1', 'n2'], uses);
  await bed.berth.apply(pool, [mounting('db', 'data'), mounting('ship', 'logs', { mode: 'global' })]);
  for (const { template } of await definitions())
    await withVolumeTable(bed.connection, (db) => storeImageVolumes(db, pool, template, ['/data/db', '/elsewhere']));
  await bed.berth.apply(pool, [mounting('db', 'moved')]);
  expect((await berth('list')).out.trim().replace(/ +/g, ' ').split('\n').slice(1)).toEqual([
    'data n1 ready db#1',
    'data.db.1 n1 ready a VOLUME below data',
    'data n2 ready db#2',
    'data.db.2 n2 ready a VOLUME below data',
    'logs n1 ready ship',
    'logs.db.0 n1 ready a VOLUME below logs',
    'other n1 ready db#1',
  ]);
});

describe('forgetting a volume', () => {
  it('gives up one copy or all', async () => {
    const { berth, copies } = await poolWith(['n1'], { data: ['n1 db 1', 'n2 db 2', 'n3 db 3'] });
    expect((await berth('forget', 'data', '--dry-run')).out).toContain('would forget volume data on node n3');
    expect(await berth('forget', 'data', '--node', 'n2')).toMatchObject({
      status: 0,
      out: expect.stringMatching(/^forgot volume data on node n2, used by db#2\nThese slots can now start/),
    });
    expect(await copies()).toEqual(['data n1', 'data n3']);
    await berth('forget', 'data');
    expect(await copies()).toEqual([]);
    expect(await berth('forget', 'data')).toMatchObject({
      status: 0,
      out: expect.stringContaining('nothing to forget'),
    });
  });

  it.each([[['--help']], [['--dry-run']], [[]]])('says with %j that only a hold keeps the disk', async (options) => {
    const { berth } = await poolWith(['n1'], { data: ['n1 db 1'] });
    const { status, out } = await berth('forget', 'data', ...options);
    expect(status).toBe(0);
    expect(out.replace(/\s+/g, ' ')).toMatch(/agent group .*terminate.* with its disk.*berth scaler hold/);
    expect(out).not.toMatch(/no data/i);
  });

  it('refuses a name or a node that it has never known', async () => {
    const { pool } = await poolWith([], { data: ['n1 db 1'] });
    await expect(bed.berth.forgetVolume(pool, 'date')).rejects.toThrow(VolumeNotFoundError);
    await expect(bed.berth.forgetVolume(pool, 'data', { node: 'n2' })).rejects.toThrow(VolumeNotFoundError);
  });

  it('refuses while a task may use a copy, also one that is told to stop or whose node is silent', async () => {
    const { pool, copies } = await poolWith(['n1', 'n2'], { data: ['n1 db 1', 'n2 db 2'], other: ['n2 db 2'] });
    const { changes } = await bed.berth.apply(pool, [mounting('db', 'data')]);
    const payload = payloadText({ template: `${changes[0]?.template}`, sequence: 1, failures: 0, delaySeconds: 0 });
    const task = { taskId: 't', serviceId: 'db', slot: 2, nodeId: 'n2' };
    for (const [at, plan] of [{ placements: [{ ...task, payload }] }, { stops: [task] }].entries()) {
      await bed.berth.push({ planId: `${pool}-${at}`, pool, ...plan });
      await bed.applyWaiting();
      await expect(bed.berth.forgetVolume(pool, 'data')).rejects.toThrow('db#2 may still use volume data on node n2');
    }
    await bed.berth.forgetVolume(pool, 'other');
    await bed.berth.setNodeStatus(pool, 'n2', 'disconnected');
    await expect(bed.berth.forgetVolume(pool, 'data')).rejects.toThrow(VolumeInUseError);
    expect(await copies()).toEqual(['data n1', 'data n2']);
    await bed.berth.setNodeStatus(pool, 'n2', 'down');
    await bed.berth.forgetVolume(pool, 'data');
    expect(await copies()).toEqual([]);
  });

  it('writes the definitions that mount it again as they are, also when the call is repeated', async () => {
    const { pool, definitions } = await poolWith([], { 'data-2': ['n1 db 2'] });
    await bed.berth.apply(pool, [
      mounting('db', 'data-{{.Task.Slot}}'),
      mounting('join', 'data-2'),
      mounting('web', 'www'),
    ]);
    const [db, join, web] = await definitions();
    for (const writes of [1, 2]) {
      await bed.berth.forgetVolume(pool, 'data-2');
      const touched = [db, join].map((one) => ({ ...one, version: Number(one?.version) + writes }));
      expect(await definitions()).toEqual([...touched, web]);
    }
  });
});

it("deletes the records with their pool, but not if the pool's removal is refused", async () => {
  const { pool, copies, damage } = await poolWith(['n1'], { data: ['n1 db 1'] });
  await damage();
  await expect(bed.berth.removePool(pool)).rejects.toThrow('still has');
  await bed.berth.removeNode(pool, 'n1');
  await bed.berth.removePool(pool, { dryRun: true });
  expect(await copies()).toEqual(['data n1']);
  await bed.berth.removePool(pool);
  expect(await withVolumeTable(bed.connection, (db) => readAllVolumes(db, pool))).toEqual([]);
});

describe('the warnings for a file', () => {
  const warnings = (pool: PoolName, services: ScheduledServiceInput[], pruned: string[] = []) =>
    readMounts(bed.connection, pool, parsed(scheduledServicesSchema, services, 'services'), pruned as ServiceId[]).then(
      volumeWarnings,
    );
  const backup = mounting('backup', 'data');

  it('name a service that is new to a volume with several copies', async () => {
    const { pool, damage } = await poolWith([], { data: ['n1 db 1', 'n2 db 2'], one: ['n1 db 1'] });
    await damage();
    expect(await warnings(pool, [mounting('db', 'data'), backup, mounting('joins', 'one')])).toEqual([
      expect.stringContaining('service backup mounts volume data, which has copies on n1, n2.'),
    ]);
  });

  it.each([{ replicas: 2 }, { mode: 'global' }] as const)(
    'name a service that shares a volume with a service that has %o',
    async (spread) => {
      const { pool } = await poolWith([], {});
      const warned = [expect.stringContaining('service backup mounts volume data, which service db can spread')];
      expect(await warnings(pool, [mounting('db', 'data', spread), backup])).toEqual(warned);
      await bed.berth.apply(pool, [mounting('db', 'data', spread)]);
      expect(await warnings(pool, [backup])).toEqual(warned);
      expect(await warnings(pool, [backup], ['db'])).toEqual([]);
      expect(await warnings(pool, [mounting('db', 'data'), backup])).toEqual([]);
    },
  );

  describe('whose replicas belong to a group', () => {
    const app = mounting('app', 'data', { replicas: 3 });
    const withLogs = {
      image: 'app',
      mounts: ['data', 'logs'].map((source) => ({ type: 'volume' as const, source, target: `/${source}` })),
    };
    const onOld = [mounting('app', 'old', { replicas: 3 }), mounting('backup', 'old')];
    const proxy = mounting('proxy', 'data', { replicas: 2, maxReplicasPerNode: 1 });

    it.each<
      [
        string,
        boolean,
        {
          more?: object;
          others?: ScheduledServiceInput[];
          earlier?: ScheduledServiceInput[];
          copies?: Record<string, string[]>;
        },
      ]
    >([
      ['is new', false, {}],
      ['has not started yet', false, { earlier: [app, backup] }],
      ['has used only one copy', false, { earlier: [app], copies: { data: ['n1 app 1', 'n1 app 2'] } }],
      ['leaves a whole volume', false, { earlier: onOld, copies: { old: ['n1 app 1'] } }],
      ['leaves a split volume', true, { earlier: onOld, copies: { old: ['n1 app 1', 'n2 app 2'] } }],
      ['already runs without a group', true, { earlier: [{ ...app, template: { image: 'app' } }] }],
      ['also has a split volume', true, { more: { template: withLogs }, copies: { logs: ['n1 app 1', 'n2 app 2'] } }],
      ['mounts an external volume', true, { more: { externalMounts: ['/data'] } }],
      ['must spread', true, { more: { maxReplicasPerNode: 1 } }],
      ['shares it with proxies that spread', true, { others: [proxy] }],
    ])(
      'say of a service that %s that it can spread: %s',
      async (_, isWarned, { more, others = [], earlier, copies = {} }) => {
        const { pool } = await poolWith([], copies);
        if (earlier) await bed.berth.apply(pool, earlier);
        const mounts = await readMounts(
          bed.connection,
          pool,
          checkedServices([{ ...app, ...more }, backup, ...others]),
        );
        expect(volumeWarnings(mounts).join().includes('service app can spread')).toBe(isWarned);
      },
    );
  });

  it('are empty if replicas mount a volume that exists on one node only, or each slot has its own volume', async () => {
    const { pool } = await poolWith([], { data: ['n1 db 1'] });
    expect(await warnings(pool, [mounting('readers', 'data', { replicas: 3 }), backup])).toEqual([]);
    const perSlot = ['a', 'b'].map((name) => mounting(name, 'data-{{.Task.Slot}}', { replicas: 3 }));
    expect(await warnings(pool, perSlot)).toEqual([]);
  });
});
