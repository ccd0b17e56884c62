import { expect, it } from 'vitest';
import { templateSchema } from '../../model/template.ts';
import type { Round, Slot } from './round.ts';
import { unnamedVolumesNodeOf } from './unnamed-volumes.ts';

const template = templateSchema.parse({ image: 'db', mounts: [{ type: 'volume', target: '/data' }] });
const round = {
  definition: { mode: 'replicated', replicas: 1, constraints: [] },
  templates: new Map(['v1', 'v2'].map((hash) => [hash, template])),
  nodes: new Map([['n1', { status: 'ready', eligibility: 'eligible', labels: {} }]]),
} as unknown as Round;
const crashed = { template: 'v1', nodeId: 'n1', state: 'failed', desiredState: 'running', restartOf: 'first' };
const slot = { tasks: [crashed] } as unknown as Slot;

it('unnamed volumes tie a restart to their node, but not another release, which starts from its image', () => {
  expect(['v1', 'v2'].map((hash) => unnamedVolumesNodeOf(round, slot, hash))).toEqual(['n1', undefined]);
});
