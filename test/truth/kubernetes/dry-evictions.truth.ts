import { createServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { connectToApi } from '../../../lib/kubernetes/api.ts';
import { clusterOf } from '../../../lib/kubernetes/cluster.ts';
import type { ObservedPod } from '../../../lib/node-scaler/state/observation.ts';
import { makeCertificates } from '../../../sim/kubernetes/certificates.ts';
import type { EvictionWebhook } from '../../../sim/kubernetes/eviction.ts';
import { serveOnLoopback } from '../../../sim/loopback-server.ts';
import { clientOf, type KubernetesServer, type Request } from './client.ts';
import { PODS, pod, post, remove } from './objects.ts';
import { RealPool } from './real-pool.ts';
import { realServer, startSimulatedServer } from './servers.ts';

/** What a webhook for evictions is told about a dry run. */

const WEBHOOKS = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
const BROKER = { namespace: 'default', name: 'contract-broker' } as ObservedPod;

function eviction(query: string, deleteOptions: object = {}): Request {
  const body = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: BROKER, deleteOptions };
  return post(`${PODS}/${BROKER.name}/eviction${query}`, body);
}

/** Starts a webhook that allows every request, and returns its `clientConfig`. */
async function serve(webhook: EvictionWebhook): Promise<object> {
  const { caPem, certificatePem, keyPem } = await makeCertificates();
  const server = await serveOnLoopback(
    createServer({ cert: certificatePem, key: keyPem }, async (incoming, outgoing) => {
      const { request, ...head } = (await json(incoming)) as {
        request: { uid: string; name: string; dryRun: boolean };
      };
      webhook(request);
      const response = { uid: request.uid, allowed: true };
      outgoing.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ ...head, response }));
    }),
  );
  onTestFinished(() => server.close());
  return { url: server.url.replace('http:', 'https:'), caBundle: Buffer.from(caPem).toString('base64') };
}

async function realWith(webhook: EvictionWebhook): Promise<KubernetesServer> {
  const pool = await RealPool.of(0);
  const configured = {
    name: 'drain-cleaner.example.com',
    rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods/eviction'] }],
    clientConfig: await serve(webhook),
    // The server forgets it only some time after its removal, which must not fail the next test.
    failurePolicy: 'Ignore',
    sideEffects: 'NoneOnDryRun',
    admissionReviewVersions: ['v1'],
  };
  await pool.must(post(WEBHOOKS, { metadata: { name: 'contract' }, webhooks: [configured] }));
  onTestFinished(() => pool.must(remove(`${WEBHOOKS}/contract`)));
  return realServer();
}

async function simulatedWith(webhook: EvictionWebhook): Promise<KubernetesServer> {
  const server = await startSimulatedServer(webhook);
  onTestFinished(() => server.close());
  return server;
}

test.each([
  ['real', realWith],
  ['simulated', simulatedWith],
])("the %s server tells a webhook of Berth's dry run, but not of one that is only in the body", async (_, start) => {
  const told: boolean[] = [];
  const server = await start(({ dryRun }) => told.push(dryRun));
  const client = clientOf(server);
  onTestFinished(() => client.close());
  const token = { get: async () => server.tokens.admin, renew: async () => undefined };
  const api = connectToApi({ server: server.url, ca: server.ca }, { token });
  onTestFinished(() => api.close());
  const toldOf = (request: Promise<unknown> | undefined) => request?.then(() => told.splice(0));
  const readPod = () => client.ask({ path: `${PODS}/${BROKER.name}` });
  await client.ask(post(PODS, pod(BROKER.name)));

  await expect.poll(() => toldOf(client.ask(eviction('?dryRun=All')))).toEqual([true]);
  expect(await toldOf(client.ask(eviction('', { dryRun: ['All'] })))).toEqual([false]);
  expect(await toldOf(clusterOf(api).checkEviction?.(BROKER))).toEqual([true]);
  expect((await readPod()).status).toBe(200);
  expect(await toldOf(clusterOf(api).evictPod(BROKER))).toEqual([false]);
  expect((await readPod()).status).toBe(404);
});
