import { expect, it } from 'vitest';
import { officeSummaryOf } from './summary.ts';

const sample = (minute: number, target: number, active: number, web = 12) => ({
  minute,
  target,
  machines: active,
  nodes: { active, pending: 0, draining: 0, held: 0, lost: 0 },
  available: active === 0 ? [0, 0, 0] : [web, 6, 2],
});
const saving = { hours: 24, baseline: 3 };
const morning = [sample(0, 0, 0), sample(480, 10, 0), sample(486, 10, 10)];

it('counts each machine until the next sample', () => {
  const samples = [...morning, sample(1080, 3, 10, 10), sample(1086, 3, 3)];
  expect(officeSummaryOf({ samples, saving, violations: [] }, 1)).toMatchObject({
    machineHours: { used: 117.7, scheduled: 48, atPeak: 240 },
    changes: [{ minutes: 6 }, { minutes: 6 }],
    exitStatus: 0,
  });
});

it('names a broken budget, a target that is never reached, and a broken invariant', () => {
  const samples = [...morning, sample(1080, 3, 10, 9), sample(1081, 3, 4)];
  expect(officeSummaryOf({ samples, saving, violations: ['a machine was ended twice'] }, 1)).toMatchObject({
    problems: [
      'the change to 3 nodes of Mon 18:00 was not done within 45 minutes',
      'web had 9 pods, and its budget asks for 10',
      'a machine was ended twice',
    ],
    exitStatus: 1,
  });
});
