import { beforeEach, expect, test } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import { ClusterBed, MINUTE_MS } from '../beds/scaler-cluster.ts';

let bed: ClusterBed;

beforeEach(() => {
  bed = new ClusterBed();
  bed.replicas = 1;
});

function failCordons(kind: CallError['kind'], code: string): void {
  bed.beforeCall = (name) => {
    if (name === 'cordon') throw new CallError(kind, code, 'failed calling webhook');
  };
}

test.each([
  ['unknown', '500'],
  ['rejected', '422'],
  ['throttled', '429'],
] as const)('a write that is %s with %s is reported at its second failure, until it succeeds', async (kind, code) => {
  failCordons(kind, code);
  await bed.pass();
  expect(bed.takeEvents()).toEqual([]);
  await bed.pass();
  expect(bed.takeEvents()).toEqual(['Warning WritesFailing']);
  expect(bed.condition('Degraded')?.message).toMatch(/^cordon of n\d has failed again: failed calling webhook/);
  bed.recover();
  await bed.pass();
  expect(bed.condition('Degraded')?.status).toBe('False');
});

test('a write that keeps failing is reported even if a tick in between does not attempt it', async () => {
  failCordons('unknown', '500');
  for (const replicas of [1, 2, 1]) {
    bed.replicas = replicas;
    await bed.pass();
  }
  expect(bed.condition('Degraded')?.reason).toBe('WritesFailing');
});

test('cordons that keep failing with a 409 conflict cause no event', async () => {
  failCordons('conflict', '409');
  await bed.pass(3);
  expect(bed.takeEvents()).toEqual([]);
});

test('a status that cannot be written is reported by an event at the second failure', async () => {
  bed.replicas = 2;
  bed.reject('writeStatus');
  await bed.pass(2);
  expect(bed.takeEvents()).toEqual(['Warning WritesFailing']);
  await bed.pass(2);
  expect(bed.takeEvents()).toEqual([]);
});

test('events that cannot be written are reported by the status, and come later: once, in order, with their times', async () => {
  const at = bed.now + MINUTE_MS;
  bed.reject('createEvent');
  await bed.pass(3);
  expect(bed.calls.filter((name) => name === 'createEvent')).toHaveLength(1);
  expect(bed.condition('Degraded')?.message).toBe('events could not be written: no');
  bed.recover();
  await bed.pass(3);
  expect(bed.events[0]).toMatchObject({ at });
  expect(bed.takeEvents()).toEqual([
    'Normal NodeCordoned',
    'Normal MachineEnded',
    'Normal NodeRemoved',
    'Warning WritesFailing',
    'Normal Recovered',
  ]);
});
