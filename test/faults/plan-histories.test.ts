import { expect, it } from 'vitest';
import { playHistory } from '../models/plan-histories.ts';
import { HISTORIES, HISTORIES_MS, RUN_SEED } from '../support/tries.ts';

it(`${HISTORIES} random histories with faults, rivals, dead letters and other writers keep all properties`, {
  timeout: HISTORIES_MS,
}, () => {
  for (let seed = RUN_SEED; seed < RUN_SEED + HISTORIES; seed++) {
    try {
      const { committed, plans } = playHistory(seed).pool;
      expect(committed.size).toBe(plans.size);
    } catch (cause) {
      throw new Error(`a history fails; play it alone with SEED=${seed} HISTORIES=1`, { cause });
    }
  }
});

it('a placement with ifNew releases no volume of the existing task for the rest of an all-at-once plan', () => {
  const { rejectedNodes } = playHistory(3_924_191).pool.committed.get('prod-1') ?? {};
  expect(rejectedNodes?.map(({ code }) => code)).toEqual(['task-conflict', 'volume-conflict']);
});

it('random histories claim the pool volume of a task that the same plan or an earlier one stops', () => {
  const missing = new Set(['stop it in a plan of its own', 'place again when its end is reported']);
  for (let seed = 1; seed <= 500 && missing.size > 0; seed++) {
    const rejections = [...playHistory(seed).pool.committed.values()].flatMap(({ rejectedNodes }) => rejectedNodes);
    for (const cure of missing) if (rejections.some(({ message }) => message.includes(cure))) missing.delete(cure);
  }
  expect([...missing]).toEqual([]);
});

it('random sequences of plans cover all kinds of rejections, and make nodes ineligible', () => {
  const missing = new Set([
    ...['applied', 'partial', 'rejected', 'invalid', 'marked', 'abandoned', 'stale-evaluation', 'service-removed'],
    ...['node-not-found', 'node-down', 'node-ineligible', 'task-conflict', 'slot-taken', 'cpu', 'gpu', 'cores'],
    ...['max-tasks', 'port-collision', 'device-unavailable', 'device-oversubscribed', 'volume-conflict'],
  ]);
  for (let seed = 1; seed <= 500 && missing.size > 0; seed++) {
    for (const { status, rejectedNodes, ineligibleNodes } of playHistory(seed).pool.committed.values()) {
      for (const met of [status, ...rejectedNodes.map(({ code }) => code)]) missing.delete(met);
      if (ineligibleNodes.length > 0) missing.delete('marked');
    }
  }
  expect([...missing]).toEqual([]);
});
