import { expect, it } from 'vitest';
import { volumeKey } from '../../model/claims.ts';
import { markerVolumeOf } from '../../scheduler/placement/demand.ts';
import { splitWarnings } from './split-warnings.ts';

it.each([
  ['db web', '', false, false],
  ['db', 'web', true, true],
  ['db web', 'web', false, true],
  ['db web', 'web', true, false],
  ['db web', 'db web', false, false],
  ['web', 'web', false, false],
])('with "%s" on one node, "%s" on another and `spreads` %s, the warning is %s', async (n1, n2, spreads, warns) => {
  const nodes = Object.entries({ n1, n2 }).map(([nodeId, names]) => ({
    nodeId,
    status: 'ready',
    sharers: new Map(names.split(' ').map((name) => [volumeKey(markerVolumeOf(name as never)), new Set(['task'])])),
  }));
  const services = ['db', 'web'].map((serviceId) => ({ serviceId, colocation: { services: ['db', 'web'], spreads } }));
  const worker = { snapshot: async () => ({ nodes }) };
  const warnings = await splitWarnings(worker as never, 'pool' as never, services as never, services as never);
  expect(warnings).toHaveLength(warns ? 1 : 0);
});
