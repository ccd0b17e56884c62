import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nodeSpecs, steps } from '../../test/models/node-arbitraries.ts';
import { accountWith, holder, NOW, placementOf } from '../../test/support/builders.ts';
import { nodeOf } from '../../test/support/plans.ts';
import type { EpochMs } from '../time.ts';
import { type Account, accountAt, accountOf, madeIneligible, withResourceChange } from './account.ts';
import { FREE } from './claims.ts';
import { findFitFailure } from './fit.ts';
import { holdingOf } from './holding.ts';
import type { NodeSpecInput } from './node.ts';

const task = placementOf('t1', {
  resources: { cpu: 600, gpu: 1 },
  cores: [1],
  devices: ['gpu-0'],
  ports: [{ ip: '::a', value: 80 }],
  volumes: [{ source: 'logs', mode: 'multi-writer' }],
});
const spec: Partial<NodeSpecInput> = {
  capacity: { cpu: 1000, gpu: 1 },
  cores: [0, 1],
  devices: [{ id: 'gpu-0' }],
  maxTasks: 3,
};
const held = accountWith(spec, [task]);

const again = (account: Account, changes: Partial<NodeSpecInput>) =>
  accountOf(nodeOf({ nodeId: 'n1', pool: 'prod', capacity: {}, ...spec, ...changes }), account);
const without = (account: Account) => withResourceChange(account, { gives: [holdingOf(task)], takes: [] });
const misfit = (account: Account, wants: Parameters<typeof placementOf>[1]) =>
  findFitFailure(account, { gives: [], takes: [holdingOf(placementOf('t9', wants))] })?.code;

describe('a node that is registered again', () => {
  it('keeps everything that tasks hold', () => {
    expect(again(held, {})).toEqual({ ...held, profile: held.profile + 1, version: held.version + 1 });
  });

  it('gains free resources by the amount that its capacity grew', () => {
    expect(again(held, { capacity: { cpu: 1500, gpu: 1 } }).free).toEqual({ cpu: 900, gpu: 0, 'max-tasks': 2 });
  });

  it('loses free resources by the amount that its capacity shrank, and may end with a negative amount', () => {
    const account = again(held, { capacity: { cpu: 500, gpu: 1 }, maxTasks: 0 });
    expect(account.free).toEqual({ cpu: -100, gpu: 0, 'max-tasks': -1 });
    expect(without(account).free).toEqual({ cpu: 500, gpu: 1, 'max-tasks': 0 });
  });

  it('keeps a resource that it lost in its account until no task uses it any more', () => {
    const account = again(held, { capacity: { cpu: 1000 } });
    expect(account.free).toEqual({ cpu: 400, gpu: -1, 'max-tasks': 2 });
    expect(again(account, { capacity: { cpu: 1000 } }).free).toEqual(account.free);
    expect(without(account).free).toEqual({ cpu: 1000, 'max-tasks': 3 });
    expect(again(account, { capacity: { cpu: 1000, gpu: 4 } }).free).toMatchObject({ gpu: 3 });
  });

  it('has a new resource free', () => {
    expect(again(held, { capacity: { cpu: 1000, gpu: 1, disk: 7 } }).free).toMatchObject({ disk: 7 });
  });

  it('has no limit of tasks any more if the new registration sets none', () => {
    const { maxTasks: _limit, ...unlimited } = spec;
    const account = accountOf(nodeOf({ nodeId: 'n1', pool: 'prod', capacity: {}, ...unlimited }), held);
    expect(account.free['max-tasks']).toBe(999_999_999);
  });

  it('leaves a core and a device that it lost with their holder, and gives them to no other task', () => {
    const account = again(held, { cores: [0], devices: [] });
    expect(account.claims.get('core/1' as never)).toBe(holder('t1'));
    expect(account.claims.get('device/gpu-0' as never)).toBe(holder('t1'));
    const after = without(account);
    expect(misfit(after, { cores: [1] })).toBe('cores');
    expect(misfit(after, { devices: ['gpu-0'] })).toBe('device-unavailable');
    expect(misfit(after, { cores: [0] })).toBeUndefined();
    expect([...again(after, { cores: [0], devices: [] }).claims.keys()]).toEqual(['core/0']);
  });

  it('offers a core that it lists again as soon as the holder has left', () => {
    const account = again(again(held, { cores: [0] }), { cores: [0, 1] });
    expect(misfit(account, { cores: [1] })).toBe('cores');
    expect(misfit(without(account), { cores: [1] })).toBeUndefined();
  });

  it('withdraws a device that became unhealthy while it is held, and offers it again when it is healthy', () => {
    const ill = again(held, { devices: [{ id: 'gpu-0', healthy: false }] });
    expect(ill.claims.get('device/gpu-0' as never)).toBe(holder('t1'));
    expect(misfit(without(ill), { devices: ['gpu-0'] })).toBe('device-unavailable');
    expect(misfit(without(again(ill, {})), { devices: ['gpu-0'] })).toBeUndefined();
  });

  it.each(['80', '80,9000-9100'])('reserves %s without taking the port from the task that uses it', (reservedPorts) => {
    const account = again(held, { reservedPorts });
    expect(account.claims.get('port/::a/80' as never)).toBe(holder('t1'));
    expect(misfit(without(account), { ports: [{ ip: '::a', value: 80 }] })).toBe('port-collision');
    expect(misfit(without(again(account, {})), { ports: [{ ip: '::a', value: 80 }] })).toBeUndefined();
  });

  it('stays ineligible and draining unless the registration says otherwise, but becomes ready', () => {
    const account = again(held, { eligibility: 'ineligible', drain: true, status: 'down' });
    expect(account).toMatchObject({ eligibility: 'ineligible', drain: true, status: 'down' });
    expect(again(account, {})).toMatchObject({ eligibility: 'ineligible', drain: true, status: 'ready' });
    expect(again(account, { eligibility: 'eligible', drain: false })).toMatchObject({
      eligibility: 'eligible',
      drain: false,
    });
  });

  it('becomes eligible again at the time that was set, unless the registration sets the eligibility', () => {
    const inAMinute = (NOW + 60_000) as EpochMs;
    const marked = madeIneligible(held, inAMinute);
    const after = again(marked, {});
    expect(after).toMatchObject({ eligibility: 'ineligible', eligibleAt: inAMinute });
    expect(accountAt(after, inAMinute).eligibility).toBe('eligible');
    expect(again(marked, { eligibility: 'ineligible' })).not.toHaveProperty('eligibleAt');
    expect(again(marked, { eligibility: 'eligible' })).not.toHaveProperty('eligibleAt');
  });

  it('keeps the index of the last commit that changed it', () => {
    expect(again({ ...held, index: 12 }, {}).index).toBe(12);
  });

  it('has the same account whether its tasks end before or after the registration', () => {
    const apart = ({ version: _version, profile: _profile, ...account }: Account) => account;
    fc.assert(
      fc.property(nodeSpecs, nodeSpecs, steps(3), (first, second, list) => {
        const takes = list.flatMap((step) => step.takes.map(holdingOf));
        let full = accountOf(first);
        const there = takes.filter((take) => {
          const exchange = { gives: [], takes: [take] };
          if (findFitFailure(full, exchange)) return false;
          full = withResourceChange(full, exchange);
          return true;
        });
        const end = (account: Account) => withResourceChange(account, { gives: there, takes: [] });
        const after = accountOf(second, end(full));
        const before = end(accountOf(second, full));
        // A core or device that the node no longer lists stays in the account as free and withdrawn until the next
        // registration. Nobody can claim it.
        const claims = new Map([...before.claims].filter(([key, holder]) => holder !== FREE || after.claims.has(key)));
        const withdrawn = new Set(
          [...before.withdrawn].filter((key) => before.claims.get(key) !== FREE || after.claims.has(key)),
        );
        expect(apart({ ...before, claims, withdrawn })).toEqual(apart(after));
      }),
      { numRuns: 200 },
    );
  });
});
