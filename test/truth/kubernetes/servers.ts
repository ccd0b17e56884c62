import { systemClock } from '../../../sim/clock.ts';
import type { EvictionWebhook } from '../../../sim/kubernetes/eviction.ts';
import { ObjectStore } from '../../../sim/kubernetes/object-store.ts';
import { startKubernetesApi } from '../../../sim/kubernetes/server.ts';
import type { KubernetesServer } from './client.ts';
import { definitions } from './definitions.ts';

/** The API server that `part.ts` has started. */
export function realServer(): KubernetesServer {
  const { KUBERNETES_URL: url, KUBERNETES_CA: ca, KUBERNETES_TOKENS: tokens } = process.env;
  if (!url || !ca || !tokens)
    throw new Error('no API server is running: start the tests with `npm run truth -- kubernetes`');
  return { url, ca, tokens: JSON.parse(tokens) };
}

/** Starts a simulated API server with the same definitions and users. */
export async function startSimulatedServer(
  evictionWebhook?: EvictionWebhook,
): Promise<KubernetesServer & { close(): Promise<void> }> {
  const scaler = { name: 'berth-scaler', groups: ['berth:node-scaler', 'system:authenticated'] };
  const { url, caPem, token, close } = await startKubernetesApi({
    store: new ObjectStore({ clock: systemClock }),
    clock: systemClock,
    manifests: definitions(),
    kubelets: true,
    evictionWebhook,
    authenticate: (given) => (given === 'scaler' ? scaler : undefined),
  });
  return { url, ca: caPem, tokens: { admin: token, scaler: 'scaler' }, close };
}
