import { inspect } from 'node:util';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { mockClient } from 'aws-sdk-client-mock';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ROLE, ROLE_REGION, SCOPES } from '../../../sim/clouds/identities.ts';
import { specOf } from '../../../test/beds/provider.ts';
import { CLOUDS, CloudBed, type CloudName } from '../../../test/beds/scaler-clouds.ts';
import { GoogleApi } from './google-api.ts';
import { simulatorIn } from './https.ts';

async function start(name: CloudName, machines = 1): Promise<CloudBed> {
  const bed = await CloudBed[name](machines);
  onTestFinished(() => bed.close());
  return bed;
}

const failureOf = (act: Promise<unknown>) =>
  act.then(
    () => Promise.reject(new Error('it succeeded')),
    (error) => error,
  );

describe.each(CLOUDS)('a cluster of %s', (name) => {
  // Two requests for each token, of which AKS needs two.
  const exchanges = name === 'gke' ? 2 : 4;
  async function exchangesOfTick(bed: CloudBed): Promise<number> {
    const reached = await bed.reach();
    expect((await Promise.all([reached.listNodes(), reached.listNodes()])).flat()).toHaveLength(2);
    return bed.takeCalls().filter((call) => /token/i.test(call)).length;
  }

  it('keeps its tokens until shortly before their end, or until they are rejected', async () => {
    const bed = await start(name);
    expect(await exchangesOfTick(bed)).toBe(exchanges);
    bed.pass(54);
    expect(await exchangesOfTick(bed)).toBe(0);
    bed.pass(2);
    expect(await exchangesOfTick(bed)).toBe(exchanges);
    bed.cloud.identities.tokens.clear();
    expect(await exchangesOfTick(bed)).toBe(exchanges);
  });

  it('is denied to a role that the cloud does not trust, and the failure is not kept', async () => {
    const bed = await start(name);
    const identity = { credentials: { ...ROLE, secretAccessKey: 'other' }, region: ROLE_REGION };
    expect(await failureOf(bed.reach({ identity }))).toMatchObject({ kind: 'denied' });
    bed.takeCalls();
    expect(await exchangesOfTick(bed)).toBe(exchanges);
  });

  it.each([0, 1, 2])('quotes no secret if the answer to request %i echoes it', async (at) => {
    const bed = await start(name);
    const { server, identities } = bed.cloud;
    let signature = 'Signature=';
    server.fault = ({ headers, body }, act) => {
      if (server.requests.length <= at) return act();
      const { authorization = '', 'x-amz-security-token': session } = headers;
      const form = new URLSearchParams(body);
      const echo = [
        session,
        authorization,
        form.get('client_assertion'),
        decodeURIComponent(form.get('subject_token') ?? ''),
      ].join();
      signature = /Signature=(\w+)/.exec(echo)?.[1] ?? signature;
      const secrets = echo.match(/e30[\w.-]+|session[^",]+|Signature=\w+/g);
      return { status: 400, body: { error: { code: 'Echo', message: `you sent ${secrets}` } } };
    };
    const shown = inspect(await failureOf(bed.reach()), { depth: 9 });
    expect(shown).toMatch(/you sent .*…/);
    for (const secret of [...identities.tokens.keys(), ROLE.sessionToken, signature])
      expect(shown).not.toContain(secret);
  });

  it.each([
    ['EUNREADABLE', { body: { access_token: 7 } }],
    ['ETOOLARGE', { body: 'x'.repeat(9 * 1024 * 1024) }],
    ['307', { status: 307, headers: { location: '/v1/token' } }],
  ])('rejects an answer with %s', async (code, reply) => {
    const bed = await start(name);
    bed.cloud.server.fault = () => reply;
    expect(await failureOf(bed.reach())).toMatchObject({ kind: 'rejected', code });
    expect(bed.takeCalls()).toHaveLength(1);
  });

  it('sends nothing more once the tick is aborted', async () => {
    const bed = await start(name);
    const stop = new AbortController();
    bed.cloud.server.fault = (_, act) => {
      stop.abort();
      return act();
    };
    expect(await failureOf(bed.reach({ signal: stop.signal }))).toMatchObject({ code: 'ABORTED' });
    expect(bed.takeCalls()).toHaveLength(1);
  });
});

it('takes only the path of a link in an answer of Azure', async () => {
  const [bed, other] = [await start('aks', 3), await start('aks')];
  const { server } = bed.cloud;
  server.fault = (_, act) => JSON.parse(JSON.stringify(act()).replaceAll(server.url, other.cloud.server.url));
  const provider = await bed.provider();
  await provider.increase({ by: 1 });
  expect((await provider.inspect())?.instances.size).toBe(3);
  expect(bed.takeCalls()).toContain('operations.get');
  expect(other.takeCalls()).toEqual([]);
});

it('does not ask for the kubeconfig of an AKS cluster without Entra, which has the key of an administrator', async () => {
  const bed = await start('aks');
  bed.cloud.api.cluster.aadProfile = undefined;
  expect(await failureOf(bed.reach())).toMatchObject({ code: 'NoEntraIntegration' });
  expect(bed.takeCalls()).not.toContain('listClusterUserCredential');
});

it('prefers the DNS endpoint of a GKE cluster, and trusts the public authorities for it', async () => {
  const dnsEndpointConfig = { endpoint: 'dns.invalid', allowExternalTraffic: true };
  const cluster = {
    endpoint: 'ip.invalid',
    masterAuth: { clusterCaCertificate: 'Y2E=' },
    controlPlaneEndpointsConfig: { dnsEndpointConfig },
  };
  const token = { get: async () => '', renew: async () => undefined };
  const api = new GoogleApi(async () => ({ text: '', headers: {}, as: (schema) => schema.parse(cluster) }), token, {
    project: 'p',
    region: 'r',
    name: 'n',
  });
  expect(await api.endpoint()).toEqual({ server: 'https://dns.invalid' });
  dnsEndpointConfig.allowExternalTraffic = false;
  expect(await api.endpoint()).toEqual({ server: 'https://ip.invalid', ca: 'ca' });
});

it.each(['https://clouds.invalid', 'http://127.0.0.1:1', 'https://127.0.0.1:1@clouds.invalid'])(
  'accepts no simulator at %s',
  (BERTH_CLOUD_SIMULATOR) => {
    expect(() => simulatorIn({ BERTH_CLOUD_SIMULATOR })).toThrow('expected https://127.0.0.1:PORT');
  },
);

describe('any other cluster', () => {
  let made = 0;
  async function bySecret() {
    const bed = await start('gke');
    const secrets = mockClient(SecretsManagerClient);
    onTestFinished(() => secrets.restore());
    const secretArn = `arn:aws:secretsmanager:eu-central-1:111122223333:secret:cluster${made++}-AbCdEf`;
    const kubernetes = { endpoint: bed.cloud.kubernetes.url, secretArn };
    const settings = { name: 'own', region: 'basement', kubernetes, groups: [], pools: [] };
    const store = (secret: object | string) => {
      const SecretString = typeof secret === 'string' ? secret : JSON.stringify(secret);
      secrets.on(GetSecretValueCommand, { SecretId: secretArn }).resolves({ SecretString });
    };
    const issue = () => bed.cloud.identities.issue([SCOPES.email]);
    return {
      bed,
      secrets,
      store,
      issue,
      certificate: bed.cloud.kubernetes.caPem,
      reach: () => bed.reach({ settings }),
    };
  }

  it('is reached by the token of its secret, which is read again when the token is rejected', async () => {
    const { bed, secrets, store, issue, certificate, reach } = await bySecret();
    store({ token: issue(), certificate: Buffer.from(certificate).toString('base64') });
    for (const _ of [1, 2]) expect(await (await reach()).listNodes()).toHaveLength(1);
    expect(secrets.calls()).toHaveLength(1);
    bed.cloud.identities.tokens.clear();
    store({ token: `${issue()}\n`, certificate });
    expect(await (await reach()).listNodes()).toHaveLength(1);
    expect(bed.takeCalls()).toEqual([]);
  });

  it('has the providers minikube and custom, and none of a cloud', async () => {
    const { store, issue, certificate, reach } = await bySecret();
    store({ token: issue(), certificate });
    const reached = await reach();
    const problems = async (spec: object) => (await reached.provider('game', specOf(spec)).validate()).problems;
    expect(await problems({ provider: 'minikube' })).toEqual([]);
    expect(await problems({ provider: 'gke', config: { nodepool: 'games' } })).toMatchObject([
      { path: 'spec.provider' },
    ]);
    const grpcHook = {
      service: { name: 'none', namespace: 'default' },
      caBundle: Buffer.from(certificate).toString('base64'),
    };
    expect(reached.provider('game', specOf({ provider: 'custom', grpcHook })).capabilities).toEqual({
      changesSize: true,
    });
  });

  it('sends no token to a server whose certificate the secret does not vouch for', async () => {
    const { bed, store, issue, reach } = await bySecret();
    store({ token: issue() });
    expect(await failureOf((await reach()).listNodes())).toMatchObject({ kind: 'rejected' });
    expect(bed.cloud.kubernetes.requests).toEqual([]);
  });

  const token = 'a-token-of-some-length';
  it.each([token, { token, certificate: 'none' }, { token, ca: '' }])(
    'rejects the secret %j without quoting it',
    async (secret) => {
      const { store, reach } = await bySecret();
      store(secret);
      const error = await failureOf(reach());
      expect(error).toMatchObject({ code: 'SecretMalformed' });
      expect(inspect(error)).not.toContain(token);
    },
  );
});
