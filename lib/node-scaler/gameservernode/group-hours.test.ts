import { expect, test } from 'vitest';
import { anOfficeSpec, aSpec, NOW } from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import { GroupHours } from './group-hours.ts';

const OFFICE = anOfficeSpec();
const ALWAYS = aSpec({ maxReplicas: 10 });
const WEEKDAYS = anOfficeSpec({ from: '00:00', to: '24:00' });

test.each([
  ['both close together', true, OFFICE, OFFICE],
  ['neither sleeps', true, ALWAYS, ALWAYS],
  ['the stand-in closes five minutes sooner', true, OFFICE, anOfficeSpec({ to: '18:55' })],
  ['it closes half an hour sooner', false, OFFICE, anOfficeSpec({ to: '18:30' })],
  ['it closes eight hours later', true, OFFICE, anOfficeSpec({ to: '03:00' })],
  ['it closes nine hours later', false, OFFICE, anOfficeSpec({ to: '04:00' })],
  ['only the stand-in sleeps', false, ALWAYS, OFFICE],
  ['only the stand-in stays up', false, OFFICE, ALWAYS],
  ['the stand-in sleeps at weekends', false, ALWAYS, WEEKDAYS],
])('if %s, pods keep their hours: %s', (_, expected, home, standIn) => {
  expect(new GroupHours(NOW, cronTimes).keepsHoursOf(home, standIn)).toBe(expected);
});
