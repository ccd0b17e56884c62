import { beforeEach, describe, expect, test } from 'vitest';
import { OBJECT } from '../../test/beds/scaler.ts';
import { ClusterBed, Dead, MINUTE_MS, REJECTED } from '../../test/beds/scaler-cluster.ts';
import type { EpochMs } from '../time.ts';

let bed: ClusterBed;

beforeEach(() => {
  bed = new ClusterBed();
});

describe('a tick with nothing to do', () => {
  const IDLE = ['begin', 'reach', 'listObjects', 'validate', 'describe', 'snapshot', 'end'];

  test('writes the status once; later ticks only read', async () => {
    expect(await bed.run()).toMatchObject({ kind: 'done', errors: [], abandoned: [] });
    expect(bed.calls).toEqual([...IDLE.slice(0, -1), 'inspect', 'writeStatus', 'end']);
    bed.later(MINUTE_MS);
    bed.leases.requests = 0;
    await bed.run();
    expect(bed.calls).toEqual(IDLE);
    expect(bed.leases.requests).toBe(2);
    expect(bed.takeEvents()).toEqual([]);
  });

  test('needs two requests to the table for any number of objects', async () => {
    bed.objects = Array.from({ length: 20 }, (_, nth) => bed.objectOf(`object-${nth}`));
    await bed.run();
    expect(bed.leases.requests).toBe(2);
  });
});

test('throws the unexpected error of one GameServerNode only after the statuses of all others are written', async () => {
  bed.objects = [bed.objectOf(OBJECT), bed.objectOf('younger', { createdAt: (bed.now + 1) as EpochMs })];
  bed.beforeCall = (name) => {
    if (name === 'validate') throw new TypeError('Invalid URL');
  };
  await expect(bed.run()).rejects.toThrow('Invalid URL');
  expect(bed.calls).toEqual(expect.arrayContaining(['writeStatus', 'end']));
});

describe('a tick does not run', () => {
  test('a second time, or after a later one', async () => {
    const first = bed.now;
    await bed.run();
    expect(await bed.run(first)).toEqual({ kind: 'past' });
    expect(bed.calls).toEqual(['begin']);
    expect(await bed.run((first - MINUTE_MS) as EpochMs)).toEqual({ kind: 'past' });
  });

  test('while another run has the lease, or crashed a moment ago', async () => {
    bed.dies = { after: 2, arrives: true };
    await expect(bed.run()).rejects.toThrow(Dead);
    bed.dies = undefined;
    bed.later(MINUTE_MS);
    expect(await bed.run()).toEqual({ kind: 'held' });
    expect(bed.calls).toEqual(['begin']);
    bed.later(MINUTE_MS);
    expect(await bed.run()).toMatchObject({ kind: 'done' });
  });
});

describe('a cluster', () => {
  test('without the GameServerNode CRD is left alone', async () => {
    bed.objects = undefined;
    expect(await bed.run()).toEqual({ kind: 'no-kind' });
    expect(bed.calls).toEqual(['begin', 'reach', 'listObjects', 'end']);
  });

  test.each(['reach', 'listObjects'])(
    'is reported as unobserved if %s fails, and its lease is released',
    async (label) => {
      bed.reject(label);
      expect(await bed.run()).toEqual({ kind: 'unobserved', error: REJECTED });
      bed.later(1);
      bed.recover();
      expect(await bed.run()).toMatchObject({ kind: 'done' });
    },
  );

  test('is reported with the error if its lease could not be released', async () => {
    bed.reject('end');
    expect(await bed.run()).toMatchObject({ kind: 'done', unreleased: REJECTED });
  });

  test('has its lease released when a bug ends the tick, and the bug is thrown', async () => {
    bed.beforeCall = (name) => {
      if (name === 'snapshot') throw new TypeError('a bug');
    };
    await expect(bed.run()).rejects.toThrow('a bug');
    expect(bed.calls.at(-1)).toBe('end');
    bed.later(1);
    bed.recover();
    expect(await bed.run()).toMatchObject({ kind: 'done' });
  });
});
