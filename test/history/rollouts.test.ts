import { expect, it } from 'vitest';
import { withWeb } from '../scheduler/services.ts';

it.each([
  ['v2', 'pause', ['rollout-started', 'rollout-finished']],
  ['bad', 'pause', ['rollout-started', 'rollout-paused']],
  ['bad', 'rollback', ['rollout-started', 'rolled-back', 'rollout-finished']],
] as const)('an update to %s that is to %s on a failure tells %j', async (image, failureAction, kinds) => {
  const bed = await withWeb({ replicas: 3, update: { failureAction } });
  bed.define('web', { replicas: 4 });
  expect((await bed.run(60)).told).toEqual([]);
  bed.define('web', { image });
  expect((await bed.run(200)).told.map(({ kind }) => kind)).toEqual(kinds);
});

it.each([
  [1, /finished\.$/],
  [0, /finished, but none of its tasks is healthy yet\.$/],
])('an update of %i running tasks says whether the release has run', async (replicas, message) => {
  const bed = await withWeb({ replicas });
  bed.define('web', { image: 'v2', replicas: 1 });
  expect((await bed.run(60)).told.at(-1)?.message).toMatch(message);
});

it('plans that come to nothing are told once', async () => {
  const bed = await withWeb({ replicas: 1 });
  bed.transport = async () => undefined;
  bed.define('web', { replicas: 2 });
  expect((await bed.run(200)).told).toMatchObject([{ kind: 'placement-rejected', serviceId: 'web' }]);
});
