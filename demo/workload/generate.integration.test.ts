import { expect, test } from 'vitest';
import { nodeSpecSchema } from '../../lib/model/node.ts';
import { placementSchema } from '../../lib/model/placement.ts';
import { sized } from '../../test/support/tries.ts';
import { bestFitOf, emptyView } from '../testing/views.ts';
import { nodeSpecOf, takenBy } from './berth-terms.ts';
import { GENERATED_NODES, GENERATED_TASKS, generateWorkload } from './generate.ts';
import { findUnplaceable } from './unplaceable.ts';
import { isShare } from './workload.ts';

const SEEDS = sized([1], [1, 2, 7, 123_456]);

test('the same seed gives the same workload, and another seed another one', () => {
  expect(generateWorkload(5)).toEqual(generateWorkload(5));
  expect(generateWorkload(5).tasks).not.toEqual(generateWorkload(6).tasks);
});

test.each(SEEDS)('seed %i gives 200 nodes and 2,000 tasks with unique names, sorted by arrival', (seed) => {
  const { nodes, tasks } = generateWorkload(seed);
  expect(new Set(nodes.map(({ name }) => name)).size).toBe(GENERATED_NODES);
  expect(new Set(tasks.map(({ name }) => name)).size).toBe(GENERATED_TASKS);
  expect(tasks.every((task, at) => task.arrival >= (tasks[at - 1]?.arrival ?? 0) && task.end > task.arrival)).toBe(
    true,
  );
});

test.each(SEEDS)('seed %i gives every kind of task and several GPU models', (seed) => {
  const { nodes, tasks } = generateWorkload(seed);
  const some = (part: number) => part > 0.02;
  expect(new Set(nodes.map(({ model }) => model)).size).toBeGreaterThan(4);
  const kinds = [
    tasks.filter(({ gpus }) => gpus === 0),
    tasks.filter(isShare),
    tasks.filter((task) => task.gpus === 1 && !isShare(task)),
    tasks.filter(({ gpus }) => gpus > 1),
    tasks.filter(({ models }) => models.length > 0),
    tasks.filter(({ outcome }) => outcome === 'failed'),
  ];
  expect(kinds.every(({ length }) => some(length / tasks.length))).toBe(true);
  expect(kinds.reduce((sum, { length }, kind) => (kind < 4 ? sum + length : sum), 0)).toBe(tasks.length);
});

test.each(SEEDS)('seed %i gives a few tasks that fit no empty node, for several reasons', (seed) => {
  const { nodes, tasks } = generateWorkload(seed);
  const unplaceable = findUnplaceable(tasks, nodes);
  expect(unplaceable.length).toBeGreaterThanOrEqual(4);
  expect(unplaceable.length).toBeLessThan(20);
  expect(new Set(unplaceable.map(({ reason }) => reason)).size).toBeGreaterThan(2);
});

test.each(SEEDS)('seed %i fills the cluster at times, so that some tasks have to wait', (seed) => {
  const { nodes, tasks } = generateWorkload(seed);
  const unplaceable = new Set(findUnplaceable(tasks, nodes).map(({ task }) => task));
  const running = (at: number) => tasks.filter((task) => !unplaceable.has(task) && task.arrival <= at && at < task.end);
  const busiest = Array.from({ length: 24 }, (_, hour) => running((2 * 24 + 6 + hour) * 3_600));
  const waiting = busiest.map((atOnce) => bestFitOf(emptyView(nodes), atOnce, { fraction: () => 0 }).waiting.length);
  expect(Math.max(...waiting)).toBeGreaterThan(0);
  expect(Math.min(...waiting)).toBeLessThan(20);
});

test('the nodes and placements of the workload are valid for Berth', () => {
  const { nodes, tasks } = generateWorkload(3);
  for (const node of nodes) expect(nodeSpecSchema.safeParse(nodeSpecOf(node, 'demo')).success).toBe(true);
  for (const task of tasks) {
    const gpus = Array.from({ length: task.gpus }, (_, gpu) => gpu);
    const placement = { taskId: task.name, serviceId: 's', slot: 0, nodeId: 'n', ...takenBy(task, gpus) };
    expect(placementSchema.safeParse(placement).success).toBe(true);
  }
});
