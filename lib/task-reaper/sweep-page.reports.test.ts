import { describe, expect, it } from 'vitest';
import { SlotWorld, type WorldTask, worldStore, worldSweeps } from '../../test/models/slot-world.ts';
import { PROD } from '../../test/support/builders.ts';
import type { ServiceId, TaskId } from '../ids.ts';
import type { ServiceKey, SlotKey } from '../model/task.ts';
import type { EpochMs } from '../time.ts';
import { newSweep, type SweepPage, selectSlotsToReap, sweepPageSchema } from './sweep.ts';
import { type PageContext, runPage, type SweepStore } from './sweep-page.ts';

const NOW = 1_000 as EpochMs;
const WEB = 'web' as ServiceId;

function worldWith(...tasks: readonly (Partial<WorldTask> & { readonly slotKey: string })[]): SlotWorld {
  const world = new SlotWorld();
  world.clusterLimit = 1;
  world.services.set(WEB, { pool: PROD, serviceId: WEB, mode: 'replicated', restartMaxAttempts: 0, jobIteration: 0 });
  for (const [at, other] of tasks.entries()) {
    const task = { taskId: `t${at}` as TaskId, version: 1, released: true, state: 'failed', desiredState: 'shutdown' };
    world.put({ ...task, ...other } as WorldTask);
  }
  return world;
}

const pageOf = (other: object = {}): SweepPage =>
  sweepPageSchema.parse({ apiVersion: 'berth/v1', kind: 'SweepPage', sweepId: 's', reason: 'request', ...other });

function contextOf(world: SlotWorld, sweeps: Partial<SweepStore> = {}): PageContext {
  const slots = worldStore(world, () => undefined).store;
  return {
    slots,
    sweeps: { ...worldSweeps(world, slots), ...sweeps },
    clock: () => NOW,
    deadline: NOW,
    sleep: async () => undefined,
    random: () => 0,
    pageTasks: 100,
    tolerant: false,
  };
}

describe('a page of a sweep', () => {
  it('counts only the slots that failed in its error, and has the first error as the cause', async () => {
    const world = worldWith(...[1, 1, 2, 2].map((slot) => ({ slotKey: `prod#web#${slot}` as SlotKey })));
    const context = contextOf(world);
    const busy = new Error('busy');
    const { readSlot } = context.slots;
    const slots = {
      ...context.slots,
      readSlot: (slotKey: SlotKey) => (slotKey === 'prod#web#2' ? Promise.reject(busy) : readSlot(slotKey)),
    };
    await expect(runPage(pageOf(), { ...context, slots })).rejects.toMatchObject({
      message: '1 slots of page 0 of sweep s failed: busy',
      cause: busy,
    });
  });

  it('does nothing if the sweep is already past it, even if the sweep is not finished', async () => {
    const world = worldWith({ slotKey: 'prod#web#1' as SlotKey, desiredState: 'remove' });
    world.sweeps.set('s', { ...newSweep(pageOf(), NOW), page: 2 });
    expect(await runPage(pageOf({ page: 1 }), contextOf(world))).toMatchObject({ kind: 'repeated' });
    expect(world.slot('prod#web#1' as SlotKey)).toHaveLength(1);
  });

  it('reports malformed records of the table and of services', async () => {
    const bad = (key: string) => ({ key, problem: 'odd' });
    const readTable = async () => ({ tasks: [], malformed: [bad('task')], next: undefined });
    const services = { services: new Map(), clusterLimit: undefined };
    const both = contextOf(worldWith(), {
      readTable,
      readServices: async () => ({ ...services, malformed: [bad('web')] }),
    });
    expect(await runPage(pageOf(), both)).toMatchObject({
      malformed: [bad('task'), bad('web')],
      record: { malformed: 2 },
    });
    const one = contextOf(worldWith(), { readTable, readServices: async () => services });
    expect(await runPage(pageOf(), one)).toMatchObject({ malformed: [bad('task')] });
  });

  it('skips tasks with a malformed slot key, and reads no settings for them or for tasks without a service', async () => {
    const asked: string[][] = [];
    const world = worldWith({ slotKey: 'nonsense' as SlotKey }, { slotKey: 'prod@n1' as SlotKey });
    const readServices = async (services: ReadonlySet<ServiceKey>) => {
      asked.push([...services]);
      return { services: new Map(), clusterLimit: undefined };
    };
    const outcome = await runPage(pageOf(), contextOf(world, { readServices }));
    expect(outcome).toMatchObject({ kind: 'done', outcomes: [], record: { unknownServices: [] } });
    expect(asked).toEqual([[]]);
  });
});

describe('a sweep of one service', () => {
  it('lists the service as unknown if it has no stored settings', async () => {
    const world = worldWith({ slotKey: 'prod#other#1' as SlotKey });
    const outcome = await runPage(pageOf({ reason: 'limit', pool: PROD, serviceId: 'other' }), contextOf(world));
    expect(outcome).toMatchObject({ record: { unknownServices: ['prod#other'] } });
  });

  it('deletes tasks that are to be removed even if the service keeps all of its history', async () => {
    const world = worldWith({ slotKey: 'prod#web#1' as SlotKey, desiredState: 'remove' });
    world.clusterLimit = -1;
    const outcome = await runPage(pageOf({ reason: 'limit', pool: PROD, serviceId: 'web' }), contextOf(world));
    expect(outcome).toMatchObject({ malformed: [], record: { deleted: 1, unknownServices: [] } });
  });
});

describe('sweepPageSchema', () => {
  const accepts = (slots: readonly (readonly [number, number])[]) =>
    sweepPageSchema.safeParse({ ...pageOf(), reason: 'scaled-away', pool: PROD, serviceId: 'web', slots }).success;

  it('accepts ranges of up to a million slots in all, wherever they begin', () => {
    expect(accepts([[1, 1_000_000]])).toBe(true);
    expect(accepts([[5_000_000, 5_000_009]])).toBe(true);
    expect(
      accepts([
        [1, 1_000_000],
        [5_000_000, 5_000_000],
      ]),
    ).toBe(false);
  });
});

it("a sweep selects a removed service's slot if any of its tasks is not yet marked for removal", () => {
  const world = worldWith(
    { slotKey: 'prod#web#1' as SlotKey, state: 'running', desiredState: 'remove' },
    { slotKey: 'prod#web#1' as SlotKey, state: 'running', desiredState: 'running' },
  );
  const settings = { services: new Map([['prod#web' as ServiceKey, 'removed' as const]]), clusterLimit: undefined };
  const where = { reason: 'request', from: false, to: false, now: NOW } as const;
  expect(selectSlotsToReap(world.slot('prod#web#1' as SlotKey), settings, where).requests).toHaveLength(1);
});

it('the record of a sweep of the whole table has no service', () => {
  expect(newSweep(pageOf(), NOW)).not.toHaveProperty('serviceId');
});
