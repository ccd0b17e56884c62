import { describe, expect, it } from 'vitest';
import { sha256 } from '../../lib/hash.ts';
import type { NodeId, PlanId, PoolName } from '../../lib/ids.ts';
import type { Account } from '../../lib/model/account.ts';
import { holderName } from '../../lib/model/claims.ts';
import type { OpenPlan, Pool } from '../../lib/model/pool.ts';
import { withRejection } from '../../lib/model/rejection-window.ts';
import { type Task, taskKeyOf } from '../../lib/model/task.ts';
import type { Document, ItemRef, PlanStore, Put, Write } from '../../lib/plan-applier/items.ts';
import { accountWith, NOW, taskOf } from '../support/builders.ts';
import { commitOf, refOf, resultWrite } from '../support/commits.ts';
import { poolOf } from '../support/plans.ts';
import { change } from './conditional-update-case.ts';
import { CONDITIONAL_CASES } from './conditional-updates.ts';

const N1 = 'n1' as NodeId;
const capacity = { cpu: 4, memory: 8 };
const opened = { planId: 'large' as PlanId, fingerprint: 'f', content: 'c', receivedAt: NOW, openedAt: NOW, tries: 1 };
const decided = { ...opened, phase: 'decided', decision: 'd', index: 7, done: 0, total: 9 } as const;
/** Positions of a pool at one index. A commit that expects one fails at every other. */
const POSITIONS: readonly (OpenPlan | undefined)[] = [
  undefined,
  { ...opened, phase: 'undecided' },
  { ...opened, planId: 'other' as PlanId, phase: 'undecided' },
  decided,
  { ...decided, done: 1 },
];

/** The key of an item of each kind, and its value after its `version`th write. */
const VERSIONS = {
  task: ({ pool }, version) => ['web#1 t', taskOf('t', {}, { pool, version })],
  window: ({ settings }, version) => [
    N1,
    { ...withRejection(N1, undefined, { at: NOW, code: 'cpu', planId: 'p' }, settings.tracker), version },
  ],
  volume: (_pool, version) => ['v', { source: 'v', version, writer: 'a', sharers: new Set(['b']) }],
  fence: ({ pool }, version) => [pool, { fence: version, expiresAt: 4_000_000_000 }],
  lane: ({ pool }, version) => [`${pool}/0/0`, { done: version, expiresAt: 4_000_000_000 }],
} satisfies Record<string, (pool: Pool, version: number) => [string, object]>;

const newTask = (value: Task): Put => ({ kind: 'task', key: taskKeyOf(value), before: undefined, value });

let pools = 0;

/** The contract of every plan store. `open` answers one that holds a pool, and a node whose profile has no events. */
export function planStoreContract(open: (pool: Pool | 'missing', account: Account) => Promise<PlanStore>): void {
  const newPool = () => poolOf(`contract-${++pools}`, { index: 7, shards: 3 });
  const start = async (account = accountWith({ capacity })) => {
    const pool = newPool();
    const store = await open(pool, account);
    const write = (...writes: readonly object[]) => store.commit(commitOf(pool, writes as Write[]));
    const read = async (kind: ItemRef['kind'], key: string) => (await store.read(pool, [refOf(kind, key)]))[0]?.value;
    return { pool, store, account, write, read };
  };

  describe('a read', () => {
    it('answers every item, missing ones too, and more than one request holds', async () => {
      const { store, pool, account } = await start();
      const refs = Array.from({ length: 130 }, (_, at) => refOf('account', `n${130 - at}`));
      expect(await store.read(pool, refs)).toEqual([
        ...refs.slice(0, -1),
        { kind: 'account', key: N1, value: account },
      ]);
    });

    it('of a slot answers its live tasks', async () => {
      const { pool, write, read } = await start();
      const home = { pool: pool.pool };
      const others = [
        taskOf('b', {}, { ...home, state: 'failed' }),
        taskOf('c', {}, { ...home, desiredState: 'shutdown' }),
        taskOf('d', { slot: 11 }, home),
      ];
      await write(...[taskOf('a', {}, home), ...others].map(newTask));
      expect([await read('slot', 'web#1'), await read('slot', '@n1')]).toEqual([['web#1 a'], []]);
    });

    it('answers a document that is longer than an item, even if a piece ends inside a character', async () => {
      const { store, read } = await start();
      const value: object = { text: '😀'.repeat(200_000) };
      const key = sha256(JSON.stringify(value)).toString('base64url');
      expect(await read('plan', key)).toBeUndefined();
      await store.putDocument({ kind: 'plan', key, value } as Document, Date.now() as typeof NOW);
      expect(await read('plan', key)).toEqual(value);
    });
  });

  describe('a commit', () => {
    it('changes the pool if its index is as it was read, and shows it otherwise', async () => {
      const { store, pool } = await start();
      const moved = {
        index: 8,
        marks: { left: 3.5, at: NOW },
        recent: [{ index: 8, nodes: [N1] }],
        log: { commits: 7, reads: 9 },
        crowdedUntil: 40,
        delayed: { from: 1, to: 1, endedAt: NOW },
      };
      expect(await store.commit(commitOf(pool, [], moved))).toBe('committed');
      expect(await store.commit(commitOf(pool))).toEqual({ found: [], pool: { ...pool, ...moved } });
      await store.commit(commitOf({ ...pool, ...moved }, [], { index: 9 }));
      expect(await store.readPool(pool.pool)).toEqual({ ...pool, ...moved, index: 9 });
    });

    it.each(POSITIONS.map((position) => ({ position })))(
      'needs the open plan, its phase and its part as they were read: position %#',
      async ({ position }) => {
        const { store, pool } = await start();
        const stored = { ...pool, open: position };
        await store.commit(commitOf(pool, [], stored));
        for (const other of POSITIONS.filter((one) => one !== position)) {
          expect(await store.commit(commitOf({ ...pool, open: other }))).toEqual({ found: [], pool: stored });
        }
        expect(await store.commit(commitOf({ ...stored, index: 6 }))).toEqual({ found: [], pool: stored });
        expect(await store.commit(commitOf(stored, [], { open: undefined }))).toBe('committed');
        expect(await store.readPool(pool.pool)).toEqual(pool);
      },
    );

    it('writes only results if the pool does not exist', async () => {
      const store = await open('missing', accountWith({}));
      const pool = newPool();
      const result = resultWrite(pool);
      const commit = commitOf(pool, [result]);
      expect(await store.commit(commit)).toEqual({ found: [], pool: 'missing' });
      expect(await store.commit({ ...commit, pool: undefined })).toBe('committed');
      expect(await store.commit({ ...commit, pool: undefined })).toEqual({ found: [result] });
      expect(await store.readPool(pool.pool)).toBe('missing');
    });

    it('lets a result replace the placeholder of its own pool, and nothing replace a result', async () => {
      const { store, pool, write } = await start();
      const result = resultWrite(pool);
      const placeholder = { ...result, value: { openIn: pool.pool } };
      await write(placeholder);
      expect(await store.commit({ ...commitOf(pool, [result]), name: 'other' as PoolName, pool: undefined })).toEqual({
        found: [placeholder],
      });
      expect(await write(result)).toBe('committed');
      for (const later of [placeholder, resultWrite(pool, 'second')])
        expect(await write(later)).toEqual({ found: [result] });
    });

    it.each(['task', 'window', 'volume', 'fence', 'lane'] as const)(
      'writes a %s only if it is as it was read',
      async (kind) => {
        const { pool, write, read } = await start();
        const [key, first] = VERSIONS[kind](pool, 1);
        const value = (version: number) => (version === 0 ? undefined : VERSIONS[kind](pool, version)[1]);
        const replace = (version: number) => write({ kind, key, before: value(version), value: value(version + 1) });
        expect(await replace(1)).toEqual({ found: [{ kind, key }] });
        expect(await replace(0)).toBe('committed');
        for (const version of [0, 2]) expect(await replace(version)).toEqual({ found: [{ kind, key, value: first }] });
        expect(await replace(1)).toBe('committed');
        expect(await read(kind, key)).toEqual(value(2));
      },
    );

    it('writes an account only in the version and incarnation that were read', async () => {
      const { account, write, read } = await start();
      const next = (before: Account) => ({ ...before, version: before.version + 1, drain: true });
      const replace = (before: Account) => write({ kind: 'account', key: N1, before, value: next(before) });
      for (const other of [{ version: 5 }, { incarnation: 'earlier' }]) {
        expect(await replace({ ...account, ...other })).toEqual({
          found: [{ kind: 'account', key: N1, value: account }],
        });
      }
      await replace(account);
      expect(await read('account', N1)).toEqual(next(account));
    });

    it('writes the events of a node only if they are unchanged', async () => {
      const { write } = await start();
      const events = { kind: 'events', key: N1, value: [{ at: NOW, message: 'made ineligible' }] };
      expect(await write({ ...events, before: [] })).toBe('committed');
      expect(await write({ ...events, before: [] })).toEqual({ found: [events] });
      expect(await write({ ...events, key: 'n9', before: [] })).toEqual({ found: [refOf('events', 'n9')] });
    });

    it('writes nothing if one condition fails, and shows every item whose condition fails', async () => {
      const { store, pool, account, read } = await start();
      const updates = ['n1', 'n2', 'n3'].map(
        (key) => ({ kind: 'account', key, change: change({ net: { cpu: -1 } }) }) as Write,
      );
      const commit = commitOf(pool, [...updates, resultWrite(pool)], { index: 8 });
      expect(await store.commit(commit)).toEqual({ found: [refOf('account', 'n2'), refOf('account', 'n3')] });
      expect([await read('account', N1), await read('result', pool.pool), await store.readPool(pool.pool)]).toEqual([
        account,
        undefined,
        pool,
      ]);
    });
  });

  describe('a conditional change', () => {
    it.each(CONDITIONAL_CASES)('$name', async ({ node, holds = (made) => made, change: plain, after }) => {
      const { write, read } = await start(holds(accountWith({ capacity, ...node })));
      const before = (await read('account', N1)) as Account;
      const outcome = await write({ kind: 'account', key: N1, change: change(plain) });
      const account = (await read('account', N1)) as Account;
      if (after === 'rejected') {
        expect([outcome, account]).toEqual([{ found: [{ kind: 'account', key: N1, value: before }] }, before]);
        return;
      }
      const { free, claims, sharers } = summaryOf(before);
      expect(summaryOf(account)).toEqual({
        free: without({ ...free, ...after.free }),
        claims: without({ ...claims, ...after.claims }),
        sharers: without({ ...sharers, ...after.sharers }),
      });
      expect([outcome, account.version, account.index]).toEqual(['committed', before.version + 1, 7]);
    });
  });
}

/** An account may hold a 0 for a resource that the node does not list, or a free claim that was withdrawn, or leave them out. */
function summaryOf({ free, capacity: listed, claims, sharers, withdrawn }: Account) {
  const held = [...claims].filter(([key, holder]) => holder !== '!free' || !withdrawn.has(key));
  return {
    free: Object.fromEntries(Object.entries(free).filter(([name, left]) => left !== 0 || Object.hasOwn(listed, name))),
    claims: Object.fromEntries(held.map(([key, holder]) => [key, holderName(holder)])),
    sharers: Object.fromEntries([...sharers].map(([key, tasks]) => [key, [...tasks].map(holderName).sort()])),
  };
}

/** Removes the entries that are null, which stands for an entry that must be gone. */
function without(entries: object): object {
  return Object.fromEntries(Object.entries(entries).filter(([, value]) => value !== null));
}
