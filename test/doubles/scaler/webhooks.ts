import type { PodWebhook } from '../../../lib/node-scaler/state/webhooks.ts';

/** An injector that fails open and matches every pod. Its own pods have the label `app=injector`. */
export function aWebhook(fields: Partial<PodWebhook> = {}): PodWebhook {
  return {
    name: 'injector.example.com',
    matchesPods: true,
    failsClosed: false,
    matchesNodes: false,
    service: { namespace: 'default', name: 'injector', selector: { app: 'injector' } },
    namespaceSelector: [],
    objectSelector: [],
    hasConditions: false,
    ...fields,
  };
}
