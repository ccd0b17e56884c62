import { describe, expect, it } from 'vitest';
import { accountWith, holder, holding, NOW } from '../../test/support/builders.ts';
import type { EpochMs } from '../time.ts';
import { type Account, accountAt, isReserved, isSchedulable, madeIneligible, withResourceChange } from './account.ts';
import { type ClaimKey, FREE, portKey } from './claims.ts';
import { UNLIMITED_TASKS } from './resources.ts';

const claimsOf = ({ claims }: Account) => Object.fromEntries(claims);
const sharersOf = ({ sharers }: Account) => Object.fromEntries([...sharers].map(([key, tasks]) => [key, [...tasks]]));

describe('the account of a new node', () => {
  it('has everything free', () => {
    const account = accountWith({
      capacity: { cpu: 4000, memory: 1024, 'gpu-milli/0': 1000 },
      cores: [0, 1],
      devices: [{ id: 'gpu-0' }],
      maxTasks: 110,
    });
    expect(account.capacity).toEqual({ cpu: 4000, memory: 1024, 'gpu-milli/0': 1000, 'max-tasks': 110 });
    expect(account.free).toEqual(account.capacity);
    expect(claimsOf(account)).toEqual({ 'core/0': FREE, 'core/1': FREE, 'device/gpu-0': FREE });
    expect(account).toMatchObject({
      status: 'ready',
      eligibility: 'eligible',
      drain: false,
      profile: 1,
      version: 1,
      index: 0,
    });
  });

  it('has room for a billion tasks if the node sets no limit', () => {
    expect(accountWith({}).free).toEqual({ 'max-tasks': UNLIMITED_TASKS });
  });

  it('withdraws a device that is listed as unhealthy, even if it is also listed as healthy', () => {
    const devices = [{ id: 'a', healthy: false }, { id: 'b' }, { id: 'c' }, { id: 'c', healthy: false }];
    const account = accountWith({ devices });
    expect([...account.withdrawn]).toEqual(['device/a', 'device/c']);
    expect(claimsOf(account)).toEqual({ 'device/a': FREE, 'device/b': FREE, 'device/c': FREE });
  });
});

describe('isSchedulable', () => {
  it('is true only for a node that is ready, eligible and not draining', () => {
    const usable = { status: 'ready', eligibility: 'eligible', drain: false } as const;
    expect(isSchedulable(usable)).toBe(true);
    for (const status of ['initializing', 'disconnected', 'down'] as const) {
      expect(isSchedulable({ ...usable, status })).toBe(false);
    }
    expect(isSchedulable({ ...usable, eligibility: 'ineligible' })).toBe(false);
    expect(isSchedulable({ ...usable, drain: true })).toBe(false);
  });
});

describe('an ineligible node', () => {
  const account = accountWith({});
  const at = (ms: number) => (NOW + ms) as EpochMs;

  it('is eligible again when its time is over, without an `eligibleAt`', () => {
    const marked = madeIneligible(account, at(1000));
    expect(accountAt(marked, at(999))).toEqual({ ...account, eligibility: 'ineligible', eligibleAt: at(1000) });
    expect(accountAt(marked, at(1000))).toEqual(account);
  });

  it('stays ineligible if no end is set', () => {
    const marked = madeIneligible(account, undefined);
    expect(accountAt(marked, Number.MAX_SAFE_INTEGER as EpochMs)).toEqual({ ...account, eligibility: 'ineligible' });
  });
});

describe('reserved ports', () => {
  const reserving = (reservedPorts: string, own = '') =>
    accountWith({ reservedPorts, addresses: [{ ip: '10.0.0.5', reservedPorts: own }, { ip: '10.0.0.6' }] });

  it.each([
    ['few', '22'],
    ['many', '22,9000-9100'],
  ])('(%s) apply to every address, and those of one address only to that', (_how, everywhere) => {
    const account = reserving(everywhere, '80-81');
    const asked = (['10.0.0.5', '10.0.0.6', 'elsewhere'] as const).map((ip) =>
      [22, 80, 81, 82].map((port) => isReserved(account, { address: ip, number: port, protocol: undefined })),
    );
    expect(asked).toEqual([
      [true, true, true, false],
      [true, false, false, false],
      [true, false, false, false],
    ]);
  });

  it('are stored as keys up to sixteen, and as ranges from seventeen on, which keeps the item small', () => {
    const few = reserving('1-10', '11-16');
    expect(few.withdrawn.size).toBe(16);
    expect(few.reservedRanges.size).toBe(0);
    const many = reserving('1-10', '11-17');
    expect(many.withdrawn.size).toBe(0);
    expect([...many.reservedRanges]).toEqual([
      ['*', [[1, 10]]],
      ['10.0.0.5', [[11, 17]]],
    ]);
  });

  it('are merged if they overlap', () => {
    const account = reserving('80-90,85-95', '80-95');
    expect(account.reservedRanges.get('*')).toEqual([[80, 95]]);
    expect(isReserved(account, { address: '10.0.0.5', number: 90, protocol: undefined })).toBe(true);
  });

  it('add up if an address is listed twice', () => {
    const addresses = [
      { ip: '::a', reservedPorts: '80' },
      { ip: '::a', reservedPorts: '81' },
    ];
    const account = accountWith({ addresses });
    expect(
      [80, 81, 82].map((port) => isReserved(account, { address: '::a', number: port, protocol: undefined })),
    ).toEqual([true, true, false]);
  });
});

describe('withResourceChange', () => {
  const spec = { capacity: { cpu: 1000 }, cores: [0, 1], devices: [{ id: 'gpu' }], maxTasks: 5 };
  const everything = {
    resources: { cpu: 400 },
    cores: [0],
    devices: ['gpu'],
    ports: [{ ip: '::a', value: 80 }],
    volumes: [
      { source: 'data', mode: 'single-writer' as const },
      { source: 'logs', mode: 'multi-writer' as const },
    ],
  };

  it('takes resources, one of the places for tasks, and every claim', () => {
    const account = withResourceChange(accountWith(spec), { gives: [], takes: [holding('t1', everything)] });
    expect(account.free).toEqual({ cpu: 600, 'max-tasks': 4 });
    expect(claimsOf(account)).toEqual({
      'core/0': holder('t1'),
      'core/1': FREE,
      'device/gpu': holder('t1'),
      'port/::a/80': holder('t1'),
      'volume/data': holder('t1'),
    });
    expect(sharersOf(account)).toEqual({ 'volume/logs': [holder('t1')] });
  });

  it('restores the account when a task releases everything', () => {
    const empty = accountWith(spec);
    const task = holding('t1', everything);
    const taken = withResourceChange(empty, { gives: [], takes: [task] });
    expect(withResourceChange(taken, { gives: [task], takes: [] })).toEqual(empty);
  });

  it('releases first, so that a task can take what another one leaves in the same exchange', () => {
    const before = withResourceChange(accountWith(spec), { gives: [], takes: [holding('t1', everything)] });
    const after = withResourceChange(before, {
      gives: [holding('t1', everything)],
      takes: [holding('t2', everything)],
    });
    expect(after.free).toEqual(before.free);
    expect(claimsOf(after)).toEqual({
      ...claimsOf(before),
      'core/0': holder('t2'),
      'device/gpu': holder('t2'),
      'port/::a/80': holder('t2'),
      'volume/data': holder('t2'),
    });
    expect(sharersOf(after)).toEqual({ 'volume/logs': [holder('t2')] });
  });

  it('does not release a claim that another task holds', () => {
    const before = withResourceChange(accountWith(spec), { gives: [], takes: [holding('t1', everything)] });
    const after = withResourceChange(before, { gives: [{ ...holding('t2', everything), resources: {} }], takes: [] });
    expect(after).toEqual(before);
  });

  describe('of a port that a task claims with ignoreCollision', () => {
    const KEY = portKey('::a', 80);
    const ignoring = (task: string) => holding(task, { ports: [{ ip: '::a', value: 80, ignoreCollision: true }] });
    const before = withResourceChange(accountWith(spec), { gives: [], takes: [holding('t1', everything)] });
    const beside = withResourceChange(before, { gives: [], takes: [ignoring('t2')] });

    it('lets the task share the port, which stays with its holder', () => {
      expect([beside.claims.get(KEY), beside.sharers.get(KEY)]).toEqual([holder('t1'), new Set([holder('t2')])]);
      expect(withResourceChange(beside, { gives: [ignoring('t2')], takes: [] })).toEqual(before);
    });

    it('lets the task keep its share when the holder leaves', () => {
      const left = withResourceChange(beside, { gives: [holding('t1', everything)], takes: [] });
      expect([left.claims.has(KEY), left.sharers.get(KEY)]).toEqual([false, new Set([holder('t2')])]);
    });

    it('lets the task share the port even if nobody holds it', () => {
      const account = withResourceChange(accountWith(spec), { gives: [], takes: [ignoring('t2'), ignoring('t3')] });
      expect([account.claims.has(KEY), account.sharers.get(KEY)]).toEqual([
        false,
        new Set([holder('t2'), holder('t3')]),
      ]);
      const gives = [ignoring('t2'), ignoring('t3')];
      expect(withResourceChange(account, { gives, takes: [] })).toEqual(accountWith(spec));
    });

    it('keeps the exclusive claim of a task that releases its claim with ignoreCollision', () => {
      const both = withResourceChange(before, { gives: [], takes: [ignoring('t1')] });
      expect(withResourceChange(both, { gives: [ignoring('t1')], takes: [] })).toEqual(before);
    });
  });

  it('keeps the other tasks that share a volume when one leaves', () => {
    const shares = (task: string) => holding(task, { volumes: [{ source: 'logs', mode: 'reader-only' }] });
    const three = withResourceChange(accountWith(spec), { gives: [], takes: ['t1', 't2', 't3'].map(shares) });
    expect(sharersOf(withResourceChange(three, { gives: [shares('t2')], takes: [] }))).toEqual({
      'volume/logs': [holder('t1'), holder('t3')],
    });
  });

  it('drops a resource that the node does not have and nobody uses any more', () => {
    const foreign = holding('t1', { resources: { fpga: 2, none: 0 } });
    const taken = withResourceChange(accountWith(spec), { gives: [], takes: [foreign] });
    expect(taken.free).toEqual({ cpu: 1000, fpga: -2, 'max-tasks': 4 });
    expect(withResourceChange(taken, { gives: [foreign], takes: [] })).toEqual(accountWith(spec));
  });

  it('does not change the account that it is given', () => {
    const task = holding('t1', everything);
    const before = withResourceChange(accountWith(spec), { gives: [], takes: [task] });
    const copy = structuredClone(before);
    withResourceChange(before, { gives: [task], takes: [holding('t2', everything), holding('t3', everything)] });
    expect(before).toEqual(copy);
  });

  it('counts exactly up to the largest safe integer', () => {
    const capacity = { cpu: Number.MAX_SAFE_INTEGER };
    const task = holding('t1', { resources: { cpu: Number.MAX_SAFE_INTEGER - 1 } });
    const account = withResourceChange(accountWith({ capacity }), { gives: [], takes: [task] });
    expect(account.free.cpu).toBe(1);
  });

  it.each(['constructor', 'toString', 'hasOwnProperty'])('treats a resource named %s like any other', (name) => {
    const task = holding('t1', { resources: { [name]: 3 } });
    const empty = accountWith({ capacity: { [name]: 5 } });
    const taken = withResourceChange(empty, { gives: [], takes: [task] });
    expect(taken.free[name]).toBe(2);
    expect(withResourceChange(accountWith({}), { gives: [], takes: [task] }).free[name]).toBe(-3);
  });

  it('accepts a task whose id is __proto__', () => {
    const named = holding('__proto__', everything);
    const account = withResourceChange(accountWith(spec), { gives: [], takes: [named] });
    expect(account.claims.get('core/0' as ClaimKey)).toBe(holder('__proto__'));
    expect(withResourceChange(account, { gives: [named], takes: [] })).toEqual(accountWith(spec));
  });
});
