import { expect, it } from 'vitest';
import { evaluationAfter } from './records.ts';

it('a task that has stayed up has its slot looked at, but not a later write of it', () => {
  const Keys = { slotKey: { S: 'prod#web#1' } };
  const running = { ...Keys, state: { S: 'running' }, desiredState: { S: 'running' } };
  const NewImage = { ...running, stayedUp: { BOOL: true } };
  expect([running, NewImage].map((OldImage) => evaluationAfter({ dynamodb: { Keys, OldImage, NewImage } }))).toEqual([
    { pool: 'prod', serviceId: 'web', slots: ['web#1'] },
    undefined,
  ]);
});
