import { expect, test } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import type { EpochMs } from '../../time.ts';
import { specWarnings } from '../gameservernode/spec-warnings.ts';
import { type AcceptedObject, validateSpecs } from './accept.ts';

const schedule = { name: 'sat', timezone: 'UTC', cron: '0 16 */2 * SAT', durationMinutes: 60, replicas: 9 };
const spec = { replicas: 2, provider: 'eks', config: { nodegroup: 'games' }, schedules: [schedule] };
const valid = {
  type: 'Valid',
  status: 'True',
  reason: 'Accepted',
  message: '',
  lastTransitionTime: '2026-01-01T00:00:00Z',
};
const object = { name: 'games', createdAt: 0 as EpochMs, deleting: false, spec };

test('an ambiguous cron expression is rejected in a GameServerNode that no tick has accepted', () => {
  expect(validateSpecs([object], cronTimes)).toMatchObject([
    { outcome: { problems: [{ path: 'spec.schedules[0].cron' }] } },
  ]);
});

test('an ambiguous cron expression that was accepted earlier matches either day field, and gets a warning', () => {
  const [{ spec: read }] = validateSpecs([{ ...object, status: { conditions: [valid] } }], cronTimes) as [
    AcceptedObject,
  ];
  expect(specWarnings(read)).toEqual([expect.stringMatching(/^schedule "sat" starts on days that match either/)]);
  const after = (day: number) => cronTimes.next(schedule, Date.UTC(2026, 5, day, 17) as EpochMs);
  // 6 June 2026 is a Saturday.
  expect([4, 5].map(after)).toEqual([5, 6].map((day) => Date.UTC(2026, 5, day, 16)));
});
