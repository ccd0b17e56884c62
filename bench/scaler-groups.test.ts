import { expect, it } from 'vitest';
import { manyGroups } from './scaler-groups.ts';

it('a tick at night evaluates no more schedules for each group when there are more groups', async () => {
  const [searches] = await manyGroups(1);
  expect(searches?.value).toBeLessThanOrEqual(1);
});
