import { expect, it } from 'vitest';
import type { HistoryEvent } from '../../model/history.ts';
import type { EpochMs } from '../../time.ts';
import { actionEvents } from './events.ts';
import { withSizeEvents } from './size-history.ts';

it('a cancelled move of tasks is stored as a warning for berth events, and a cordon is not', async () => {
  const [told, at] = [[] as HistoryEvent[], 1_000 as EpochMs];
  const none = async () => undefined;
  const cluster = { list: none, writeStatus: none, createEvent: none };
  const objects = withSizeEvents(cluster, { cluster: 'berth/agents', clock: () => at }, (event) => told.push(event));
  const actions = (['cordoned', 'move-called-off'] as const).map((kind) => ({ kind, node: 'n1', why: 'web failed' }));
  for (const event of actionEvents({ actions }, { name: 'workers', uid: 'u' }, at)) await objects.createEvent(event);
  expect(told).toMatchObject([
    { kind: 'tasks-moving', level: 'warning', group: 'workers', message: expect.stringMatching(/n1.*web failed/) },
  ]);
});

it('the scaling of an agent group is an event of its pool', async () => {
  const told: HistoryEvent[] = [];
  const none = async () => undefined;
  const cluster = { list: none, writeStatus: none, createEvent: none };
  const objects = withSizeEvents(cluster, { cluster: 'berth/agents', clock: () => 1 as EpochMs }, (event) =>
    told.push(event),
  );
  const status = { effectiveTarget: 1, nodes: { active: 0, pending: 1, draining: 0 }, demand: { pool: 'prod' } };
  await objects.writeStatus({ name: 'workers', uid: 'u' } as never, status as never);
  expect(told).toMatchObject([{ kind: 'group-scaled', pool: 'prod', group: 'workers' }]);
});
