import { describe, expect, it } from 'vitest';
import { accountWith, holder, holding, NOW, taskOf } from '../../test/support/builders.ts';
import { RACES } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import { type Account, type Holding, type ResourceChange, withResourceChange } from './account.ts';
import { holderHash } from './claims.ts';
import { findFitFailure } from './fit.ts';
import type { DecidedPlan, Pool } from './pool.ts';
import { delayedRangeAfter, isLostRace, withRecentAllocation } from './races.ts';
import type { Task } from './task.ts';

const EXCUSED_MS = RACES.excusedSeconds * 1000;
const ago = (ms: number) => (NOW - ms) as EpochMs;
const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));

const cpu = (taskId: string, amount: number) => holding(taskId, { resources: { cpu: amount } });
const core = (taskId: string, number: number) => holding(taskId, { cores: [number] });
const volume = (taskId: string, mode: 'single-writer' | 'reader-only') =>
  holding(taskId, { volumes: [{ source: 'data', mode }] });
const readers = (count: number) => times(count, (at) => volume(`r${at}`, 'reader-only'));
/** A task that takes `count` different resources, one of which is `max-tasks`. */
const manyResources = (count: number) =>
  holding('many', { resources: Object.fromEntries(times(count - 1, (at) => [`r${at}`, 1])) });

type Commit = Partial<ResourceChange> & { readonly index: number; readonly now?: EpochMs };

/** The account of a node with 10 of cpu and two cores after `commits`. */
function accountAfter(...commits: Commit[]): Account {
  let account = accountWith({ capacity: { cpu: 10 }, cores: [0, 1] });
  for (const { index, now = NOW, gives = [], takes = [] } of commits) {
    const recent = withRecentAllocation(account, { gives, takes }, { index, now });
    account = { ...withResourceChange(account, { gives, takes }), ...recent };
  }
  return account;
}

describe('the recent allocations of an account', () => {
  const placing = (index: number, now = NOW): Commit => ({ index, now, takes: [holding(`t${index}`)] });
  const indexes = ({ taken }: Account) => taken?.map(({ index }) => index);
  const hashes = (...taskIds: string[]) => taskIds.map((taskId) => holderHash(holder(taskId)));

  it('record what each commit takes beyond what it releases', () => {
    const { taken } = accountAfter(
      { index: 1, now: ago(5), takes: [cpu('a', 3)] },
      { index: 2, gives: [cpu('a', 3)], takes: [cpu('b', 7)] },
      { index: 3, gives: [cpu('b', 7)], takes: [cpu('c', 1)] },
    );
    expect(taken).toEqual([
      { index: 1, at: ago(5), amounts: { cpu: 3, 'max-tasks': 1 } },
      { index: 2, at: NOW, amounts: { cpu: 4 } },
      { index: 3, at: NOW, amounts: {} },
    ]);
  });

  it('have one entry for all plans of a commit', () => {
    const { taken } = accountAfter(
      { index: 1, takes: [cpu('a', 3), core('b', 0)] },
      { index: 1, takes: [cpu('c', 4), core('d', 1)] },
    );
    expect(taken).toEqual([{ index: 1, at: NOW, amounts: { cpu: 7, 'max-tasks': 4 }, holders: hashes('b', 'd') }]);
  });

  it('are neither changed nor begun by a commit that only releases', () => {
    const releasing = (recent: Pick<Account, 'taken' | 'forgotten'>) =>
      withRecentAllocation(recent, { gives: [cpu('a', 1)], takes: [] }, { index: 3, now: NOW });
    const recent = { taken: accountAfter(placing(2)).taken, forgotten: 1 };
    expect(releasing(recent)).toEqual(recent);
    expect(releasing({})).toEqual({});
  });

  it('record a claim that passes from task to task with the commit that first took it', () => {
    const handover = { index: 3, gives: [core('a', 0)], takes: [core('b', 0), core('c', 1)] };
    const { taken } = accountAfter({ index: 1, takes: [core('a', 0)] }, placing(2), handover);
    expect(taken?.map(({ holders }) => holders)).toEqual([hashes('a', 'b'), undefined, hashes('c')]);
  });

  it('limit the resources and the holders of an entry', () => {
    const takes = [manyResources(RACES.names + 1), ...readers(RACES.holders + 1)];
    const entry = accountAfter({ index: 1, takes }).taken?.[0];
    expect(Object.keys(entry?.amounts ?? {})).toHaveLength(RACES.names);
    expect(entry?.holders).toHaveLength(RACES.holders);
  });

  it('keep only the last of the commits that are too old, and note the last that they forgot', () => {
    const keptMs = RACES.keptSeconds * 1000;
    const ages = [keptMs + 3, keptMs + 2, keptMs + 1, keptMs, 0, 0];
    const account = accountAfter(...ages.map((age, at) => placing(at + 1, ago(age))));
    expect(indexes(account)).toEqual([3, 4, 5, 6]);
    expect(account.forgotten).toBe(2);
  });

  it('keep the oldest two and the newest of too many commits', () => {
    const account = accountAfter(...times(RACES.commits + 1, (at) => placing(at + 1)));
    expect(indexes(account)).toEqual([1, 2, ...times(RACES.commits - 2, (at) => at + 4)]);
    expect(account.forgotten).toBe(3);
  });
});

describe('the delayed range of a pool', () => {
  const earlier = { from: 3, to: 5, endedAt: ago(5 * EXCUSED_MS) };
  const rangeAfter = (delayed: Pool['delayed'], openMs: number, receivedAt: number = ago(openMs)) =>
    delayedRangeAfter({ delayed } as Pool, { index: 9, openedAt: ago(openMs), receivedAt } as DecidedPlan, NOW);

  it('is set only by a plan that was open for more than half of the excused time', () => {
    expect(rangeAfter(earlier, EXCUSED_MS / 2)).toEqual(earlier);
    expect(rangeAfter(undefined, EXCUSED_MS / 2 + 1)).toEqual({ from: 9, to: 9, endedAt: NOW });
  });

  it('is extended by a slow plan that arrived within the excused time of its end, and replaced by a later one', () => {
    const last = earlier.endedAt + EXCUSED_MS;
    expect(rangeAfter(earlier, EXCUSED_MS, last)).toEqual({ from: 3, to: 9, endedAt: NOW });
    expect(rangeAfter(earlier, EXCUSED_MS, last + 1)).toEqual({ from: 9, to: 9, endedAt: NOW });
  });
});

describe('a rejected plan', () => {
  /** Whether a plan for `asked` has lost a race. It is sent now, and by default its snapshot has only commit 1. */
  function hasLost(
    account: Account,
    asked: Holding,
    { snapshotIndex = 1, stops = [], delayed }: { snapshotIndex?: number; stops?: Task[] } & Pick<Pool, 'delayed'> = {},
  ): boolean {
    const change = { gives: [], takes: [asked] };
    expect(findFitFailure(account, change), 'the node rejects the plan').toBeDefined();
    return isLostRace(account, change, { snapshotIndex, sentAt: NOW, stops }, { delayed } as Pool);
  }
  const seen: Commit = { index: 1, now: ago(2 * EXCUSED_MS), takes: [cpu('a', 4)] };
  const rival: Commit = { index: 2, takes: [cpu('b', 5)] };
  const unrelated: Commit = { index: 3, takes: [holding('c')] };

  it('has lost a race only if it would fit without the commits that its snapshot lacks', () => {
    expect(hasLost(accountAfter(seen, rival), cpu('t', 6))).toBe(true);
    expect(hasLost(accountAfter(seen, rival), cpu('t', 7))).toBe(false);
  });

  it.each([
    ['a core', core('a', 0), core('t', 0)],
    ['a shared volume', volume('a', 'reader-only'), volume('t', 'single-writer')],
  ])('has lost a race for %s only if its snapshot lacks the holder', (_, held, asked) => {
    const account = accountAfter({ index: 2, takes: [held] }, { index: 3, takes: [core('b', 1)] });
    expect(hasLost(account, asked, { snapshotIndex: 1 })).toBe(true);
    expect(hasLost(account, asked, { snapshotIndex: 2 })).toBe(false);
  });

  it('has lost no race on an account that records no allocations', () => {
    expect(hasLost({ ...accountAfter(rival), taken: undefined }, cpu('t', 6))).toBe(false);
  });

  it('has lost no race if it names no snapshot', () => {
    expect(hasLost(accountAfter(rival), cpu('t', 6), { snapshotIndex: 0 })).toBe(false);
  });

  it('has lost no race if it asks for more than the capacity, although a rival came and went', () => {
    expect(hasLost(accountAfter(rival, { index: 3, gives: [cpu('b', 5)] }), cpu('t', 11))).toBe(false);
  });

  it('has lost no race if its snapshot lacks any commit that is older than the excused time', () => {
    const lostTo = (age: number) => hasLost(accountAfter({ ...rival, now: ago(age) }, unrelated), cpu('t', 6));
    expect(lostTo(EXCUSED_MS)).toBe(true);
    expect(lostTo(EXCUSED_MS + 1)).toBe(false);
  });

  it('is excused from the end of the delay for the commits of the delayed range, and for no others', () => {
    const account = accountAfter({ ...rival, now: ago(2 * EXCUSED_MS) });
    const lostWith = (index: number, age: number) =>
      hasLost(account, cpu('t', 6), { delayed: { from: index, to: index, endedAt: ago(age) } });
    expect([1, 2, 3].map((index) => lostWith(index, EXCUSED_MS))).toEqual([false, true, false]);
    expect(lostWith(2, EXCUSED_MS + 1)).toBe(false);
  });

  it('is assumed to have lost a race if its snapshot lacks a forgotten commit, and it would fit the empty node', () => {
    const account = { ...accountAfter(seen, unrelated), forgotten: 2 };
    expect(hasLost(account, cpu('t', 10))).toBe(true);
    expect(hasLost(account, cpu('t', 11))).toBe(false);
    expect(hasLost(account, cpu('t', 10), { snapshotIndex: 2 })).toBe(false);
  });

  it.each([
    ['holders', RACES.holders, readers],
    ['resources', RACES.names, (count: number) => [manyResources(count)]],
  ])('is assumed to have lost a race to a commit whose entry has reached its limit of %s', (_, limit, tasks) => {
    const lostTo = (count: number) =>
      hasLost(accountAfter(seen, { index: 2, takes: tasks(count) }, unrelated), cpu('t', 10));
    expect(lostTo(limit)).toBe(true);
    expect(lostTo(limit - 1)).toBe(false);
  });

  describe('that replaces a task', () => {
    const wants = { resources: { cpu: 10 }, cores: [0] };
    const asked = holding('t', wants);
    /** Commit 1 places the task `old`, and commit 2 gives its room to another task. */
    const replaced = (placedAt: EpochMs, replacedAt = NOW) =>
      accountAfter(
        { index: 1, now: placedAt, takes: [holding('old', wants)] },
        { index: 2, now: replacedAt, gives: [holding('old', wants)], takes: [holding('new', wants)] },
        unrelated,
      );
    const stopped = (desiredAt: EpochMs, released = true) => ({
      stops: [taskOf('old', wants, { released, desiredAt })],
    });

    it('has lost a race if a rival has released that task and reused its resources and claims', () => {
      expect(hasLost(replaced(ago(5)), asked, stopped(NOW))).toBe(true);
      expect(hasLost(replaced(ago(5)), asked, stopped(NOW, false))).toBe(false);
    });

    it('has lost no race if its snapshot lacks no allocation', () => {
      const account = accountAfter({ index: 1, now: ago(5), takes: [holding('new', wants)] });
      expect(hasLost(account, asked, stopped(NOW))).toBe(false);
    });

    it('has lost a race only if the task was stopped after the last allocation in its snapshot', () => {
      expect(hasLost(replaced(ago(5)), asked, stopped(ago(4)))).toBe(true);
      expect(hasLost(replaced(ago(5)), asked, stopped(ago(5)))).toBe(false);
    });

    it('has lost a race to a rival that committed in the same millisecond as the last allocation in its snapshot', () => {
      expect(hasLost(replaced(ago(5), ago(5)), asked, stopped(ago(5)))).toBe(true);
    });

    it('has lost no race if the task was stopped longer ago than the excused time', () => {
      expect(hasLost(replaced(ago(2 * EXCUSED_MS)), asked, stopped(ago(EXCUSED_MS + 1)))).toBe(false);
    });
  });
});
