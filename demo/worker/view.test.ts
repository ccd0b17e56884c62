import { expect, test } from 'vitest';
import type { NodeView } from '../../lib/client/index.ts';
import { deviceKey } from '../../lib/model/claims.ts';
import { chooseGpus, viewOf } from './view.ts';

const GPUS = { 'gpu-milli/0': 1_000, 'gpu-milli/1': 1_000, 'gpu-milli/2': 1_000 };
const NODE = {
  nodeId: 'n',
  schedulable: true,
  capacity: { cpu: 8_000, memory: 100, ...GPUS },
  free: { cpu: 3_000, memory: 60, ...GPUS, 'gpu-milli/1': 400 },
  claims: new Map([
    ['device/gpu/0', '!free'],
    ['device/gpu/1', '!free'],
    ['device/gpu/2', '!free'],
  ]),
  withdrawn: new Set(),
  labels: { model: 'T4' },
} as unknown as NodeView;
const NOTHING = { cpuMilli: 0, memoryMib: 0, gpus: 0, gpuMilli: 0, models: [] };

test('a view has the free resources of a node', () => {
  expect(viewOf([NODE])).toMatchObject([
    {
      nodeId: 'n',
      model: 'T4',
      cpuMilli: 3_000,
      memoryMib: 60,
      gpus: [1_000, 400, 1_000],
      totals: { freeMilli: 2_400, whole: 2, shared: 1, largest: 1_000, largestShared: 400 },
    },
  ]);
});

test('a view leaves out nodes that take no placements', () => {
  expect(viewOf([{ ...NODE, schedulable: false }])).toEqual([]);
});

test('a GPU that is taken whole, unhealthy or gone has no room, even if its resource is free', () => {
  const held = new Map([...NODE.claims, [deviceKey('gpu/0'), 'some-task']]);
  expect(viewOf([{ ...NODE, claims: held }])[0]?.gpus).toEqual([0, 400, 1_000]);
  expect(viewOf([{ ...NODE, withdrawn: new Set([deviceKey('gpu/2')]) }])[0]?.gpus).toEqual([1_000, 400, 0]);
  expect(viewOf([{ ...NODE, claims: new Map() }])[0]?.gpus).toEqual([0, 0, 0]);
});

test('a share gets the GPU with the least room that is enough, and other tasks get the first whole GPUs', () => {
  const [room] = viewOf([{ ...NODE, free: { ...NODE.free, 'gpu-milli/0': 700 } }]);
  if (room === undefined) throw new Error('the node is not in the view');
  expect(chooseGpus(room, { ...NOTHING, gpus: 1, gpuMilli: 300 })).toEqual([1]);
  expect(chooseGpus(room, { ...NOTHING, gpus: 1, gpuMilli: 500 })).toEqual([0]);
  expect(chooseGpus(room, { ...NOTHING, gpus: 1, gpuMilli: 1_000 })).toEqual([2]);
});

test('a view hides the limit of tasks from the planner, so that workers choose the bad nodes', () => {
  const [room] = viewOf([{ ...NODE, free: { ...NODE.free, 'max-tasks': 0 } }]);
  expect(room?.node.free['max-tasks']).toBeGreaterThan(0);
});
