import { expect, it } from 'vitest';
import { did, settledPool } from '../../../test/beds/scaler-pool.ts';
import { NAMESPACE_NAME } from '../keep/webhook-matches.ts';
import type { ObservedPod } from '../state/observation.ts';
import type { PodWebhook } from '../state/webhooks.ts';

const POLICY: PodWebhook = {
  name: 'policy',
  failsClosed: true,
  matchesPods: true,
  matchesNodes: false,
  service: { namespace: 'default', name: 'policy', selector: { app: 'policy' } },
  namespaceSelector: [],
  objectSelector: [],
  hasConditions: false,
};
const OTHER_NAMESPACE = { key: NAMESPACE_NAME, operator: 'In', values: ['trial'] };

it.each<[string, number, Partial<PodWebhook>, Partial<ObservedPod>]>([
  ['has failed', 0, {}, {}],
  ['is ready', 1, {}, { ready: true }],
  ['fails open', 1, { failsClosed: false }, {}],
  ['covers another namespace', 1, { namespaceSelector: [OTHER_NAMESPACE] }, {}],
  ['sleeps with its group', 1, {}, { nodeName: undefined, phase: 'Pending' }],
])('beside a webhook that %s, a step cordons %i nodes', async (_, cordons, webhook, pod) => {
  const bed = settledPool(2, 1, { maxReplicas: 2 });
  for (const node of ['n1', 'n2']) bed.addPod(node, `web-${node}`, { ownerName: 'web', ready: true });
  bed.addPod('system', 'policy', { labels: { app: 'policy' }, ...pod });
  bed.world.webhooks = [{ ...POLICY, ...webhook }];
  expect((await did(bed)).filter((action) => action.startsWith('cordoned'))).toHaveLength(cordons);
});
