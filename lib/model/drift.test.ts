import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { accountWith, holder, holding, type PlacementInput, placementOf } from '../../test/support/builders.ts';
import type { Account } from './account.ts';
import { type ClaimKey, FREE } from './claims.ts';
import { driftOf, repairedAccount } from './drift.ts';
import { holdingOf } from './holding.ts';

const SPEC = { capacity: { cpu: 1000, memory: 512 }, cores: [0, 1], devices: [{ id: 'gpu' }] };
const WEB: Partial<PlacementInput> = {
  resources: { cpu: 100 },
  cores: [1],
  ports: [{ ip: '10.0.0.1', value: 80 }],
  volumes: [{ source: 'shared', mode: 'reader-only' }],
};

const claim = (account: Account, key: string, holder: string | undefined): Account => {
  const claims = new Map(account.claims);
  if (holder === undefined) claims.delete(key as ClaimKey);
  else claims.set(key as ClaimKey, holder);
  return { ...account, claims };
};

describe('the drift of an account', () => {
  const account = accountWith(SPEC, [placementOf('web', WEB)]);
  const holdings = [holding('web', WEB)];

  it('is empty if the account matches what its tasks hold', () => {
    expect(driftOf(account, holdings)).toEqual([]);
    expect(driftOf(accountWith(SPEC), [])).toEqual([]);
  });

  it('names everything that the account stores for a task that does not exist', () => {
    expect(driftOf(account, [])).toEqual([
      { at: 'free.cpu', stored: '900', expected: '1000', mendable: true },
      { at: 'free.max-tasks', stored: '999999999', expected: '1000000000', mendable: true },
      { at: 'claims.core/1', stored: 'web', expected: 'nobody', mendable: true },
      { at: 'claims.port/10.0.0.1/80', stored: 'web', expected: 'nobody', mendable: true },
      { at: 'sharers.volume/shared', stored: 'web', expected: 'nobody', mendable: true },
    ]);
  });

  it('names everything that a task holds and the account does not store', () => {
    const drift = driftOf(accountWith(SPEC), holdings);
    expect(drift.map(({ at, expected }) => [at, expected])).toEqual([
      ['free.cpu', '900'],
      ['free.max-tasks', '999999999'],
      ['claims.core/1', 'web'],
      ['claims.port/10.0.0.1/80', 'web'],
      ['sharers.volume/shared', 'web'],
    ]);
  });

  it('names a resource that a task uses and the node does not have', () => {
    expect(driftOf(accountWith(SPEC), [{ taskId: 'x' as never, resources: { fpga: 2 }, claims: [] }])).toEqual([
      { at: 'free.fpga', stored: '0', expected: '-2', mendable: true },
    ]);
  });

  it('names a claim that is stored for another task than the one that claims it', () => {
    expect(driftOf(claim(account, 'core/1', 'ghost'), holdings)).toEqual([
      { at: 'claims.core/1', stored: 'ghost', expected: 'web', mendable: true },
    ]);
  });

  describe('of a port that tasks claim with ignoreCollision', () => {
    const KEY = 'port/10.0.0.1/80';
    const wants: Partial<PlacementInput> = { ports: [{ ip: '10.0.0.1', value: 80, ignoreCollision: true }] };
    const two = [holding('a', wants), holding('b', wants)];
    const passing = accountWith(SPEC, [placementOf('a', wants), placementOf('b', wants)]);
    const alone: Partial<PlacementInput> = { ports: [{ ip: '10.0.0.1', value: 80 }] };

    it('is empty if they share the port, with or without an exclusive holder', () => {
      expect(driftOf(passing, two)).toEqual([]);
      const beside = accountWith(
        SPEC,
        ['a', 'b'].map((task) => placementOf(task, wants)).concat(placementOf('c', alone)),
      );
      expect(driftOf(beside, [...two, holding('c', alone)])).toEqual([]);
    });

    it('names the port if one of the tasks is not stored as sharing it', () => {
      const drifted = accountWith(SPEC, [placementOf('a', wants)]);
      expect(driftOf({ ...drifted, free: passing.free }, two)).toEqual([
        { at: `sharers.${KEY}`, stored: 'a', expected: 'a, b', mendable: true },
      ]);
    });

    it('names the port if a task claims it exclusively and is not stored as its holder', () => {
      const drift = driftOf(passing, [...two, holding('c', alone)]).filter(({ at }) => at.startsWith('claims.'));
      expect(drift).toMatchObject([{ stored: 'nobody', expected: 'c', mendable: true }]);
    });

    it('is found and repaired if one of the tasks is stored as the holder', () => {
      const empty = accountWith(SPEC);
      const old = claim({ ...empty, free: passing.free }, KEY, 'a');
      expect(driftOf(old, two)).toEqual([
        { at: `claims.${KEY}`, stored: 'a', expected: 'nobody', mendable: true },
        { at: `sharers.${KEY}`, stored: 'nobody', expected: 'a, b', mendable: true },
      ]);
      expect(repairedAccount(old, two)).toEqual({ ...passing, version: passing.version + 1 });
    });
  });

  it('cannot be repaired if two tasks claim the same device', () => {
    const wants: Partial<PlacementInput> = { devices: ['gpu'] };
    const both = [holding('a', wants), holding('b', wants)];
    const drifted = accountWith(SPEC, [placementOf('a', wants), placementOf('b', wants)]);
    expect(driftOf(drifted, both)).toEqual([
      { at: 'claims.device/gpu', stored: 'b', expected: 'one of a, b: stop the others', mendable: false },
    ]);
    expect(repairedAccount(drifted, both).claims.get('device/gpu' as ClaimKey)).toBe(holder('b'));
  });

  it('cannot be repaired if a single writer shares its volume', () => {
    const holdings = [
      holding('writer', { volumes: [{ source: 'data', mode: 'single-writer' }] }),
      holding('reader', { volumes: [{ source: 'data', mode: 'reader-only' }] }),
    ];
    const drifted = accountWith(SPEC, [
      placementOf('writer', { volumes: [{ source: 'data', mode: 'single-writer' }] }),
      placementOf('reader', { volumes: [{ source: 'data', mode: 'reader-only' }] }),
    ]);
    expect(driftOf(drifted, holdings)).toMatchObject([{ at: 'sharers.volume/data', mendable: false }]);
  });
});

describe('a repaired account', () => {
  it('keeps the cores and devices that the node lists, and those that it withdraws', () => {
    const spec = { ...SPEC, reservedPorts: '22', devices: [{ id: 'gpu', healthy: false }] };
    const image = repairedAccount(accountWith(spec, [placementOf('ghost', { ...WEB, devices: ['gpu'] })]), []);
    const fresh = accountWith(spec);
    expect(image).toEqual({ ...fresh, version: fresh.version + 1 });
    expect([...image.claims]).toEqual([
      ['core/0', FREE],
      ['core/1', FREE],
      ['device/gpu', FREE],
    ]);
  });

  it('has no drift, whatever it stored before and whatever its tasks hold', () => {
    const task = fc.record({
      cpu: fc.integer({ min: 0, max: 2000 }),
      core: fc.boolean(),
      port: fc.constantFrom('none', 'alone', 'ignoring'),
      volume: fc.constantFrom('none', 'reader-only', 'multi-writer'),
    });
    const wantsOf = (of: { cpu: number; core: boolean; port: string; volume: string }, at: number) => ({
      resources: { cpu: of.cpu },
      // Exclusive cores and ports differ from task to task. Two tasks with the same one would be a conflict that cannot
      // be repaired.
      cores: of.core ? [at] : [],
      ports: [
        ...(of.port === 'alone' ? [{ ip: '10.0.0.1', value: 8000 + at }] : []),
        ...(of.port === 'ignoring' ? [{ ip: '10.0.0.1', value: 80, ignoreCollision: true }] : []),
      ],
      volumes: of.volume === 'none' ? [] : [{ source: 'data', mode: of.volume as 'reader-only' }],
    });
    fc.assert(
      fc.property(fc.array(task, { maxLength: 6 }), fc.array(task, { maxLength: 6 }), (ghosts, real) => {
        const before = accountWith(
          { capacity: { cpu: 1000 }, cores: [0, 1, 2, 3, 4, 5] },
          ghosts.map((of, at) => placementOf(`ghost-${at}`, wantsOf(of, at))),
        );
        const holdings = real.map((of, at) => holdingOf(placementOf(`real-${at}`, wantsOf(of, at))));
        const image = repairedAccount(before, holdings);
        expect(driftOf(image, holdings)).toEqual([]);
        expect(image.version).toBe(before.version + 1);
      }),
    );
  });
});
