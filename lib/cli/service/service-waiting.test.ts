import { expect, it } from 'vitest';
import type { ServiceStatus } from '../../client/index.ts';
import { statusesText } from './service-waiting.ts';

it.each([
  ['failing', true],
  ['paused', true],
  ['rolled-back', true],
  ['blocked', false],
  ['running', false],
])('says where the output of a service is that is %s: %s', (condition, says) => {
  const counts = { desired: 1, running: 0, updated: 0 };
  const status = { pool: 'p', serviceId: 'web', mode: 'replicated', condition, summary: '', slots: [], ...counts };
  expect(statusesText([status as unknown as ServiceStatus]).includes('berth logs web --pool ')).toBe(says);
});
