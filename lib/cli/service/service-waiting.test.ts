import { expect, it } from 'vitest';
import type { ServiceStatus } from '../../client/index.ts';
import { statusesText } from './service-waiting.ts';

function textOf(condition: string) {
  const counts = { desired: 1, running: 0, updated: 0 };
  const status = { pool: 'p', serviceId: 'web', mode: 'replicated', condition, summary: '', slots: [], ...counts };
  return statusesText([status as unknown as ServiceStatus]);
}

it.each([
  ['failing', true],
  ['paused', true],
  ['rolled-back', true],
  ['blocked', false],
  ['running', false],
])('says where the output of a service is that is %s: %s', (condition, says) => {
  expect(textOf(condition).includes('berth logs web --pool ')).toBe(says);
});

it('says how to retry a release that was rolled back, which a paused one does not need', () => {
  expect([textOf('rolled-back'), textOf('paused')].map((text) => text.includes('--force'))).toEqual([true, false]);
});
