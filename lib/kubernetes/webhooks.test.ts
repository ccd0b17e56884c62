import { expect, it } from 'vitest';
import { CallError } from '../errors.ts';
import type { KubernetesApi } from './api.ts';
import { readPodWebhooks } from './webhooks.ts';

const RULE = { apiGroups: [''], operations: ['CREATE'], resources: ['pods'] };
const SERVICE = { namespace: 'mesh', name: 'injector' };
const WEBHOOK = { name: 'a.example.com', clientConfig: { service: SERVICE }, rules: [RULE] };

/** `services` is the Service, or the error of its request. */
async function read(webhooks: object[], services: object = { spec: { selector: { app: 'injector' } } }) {
  const paths: string[] = [];
  const request = async ({ path }: { path: string[] }) => {
    paths.push(path.join('/'));
    if (path.includes('services')) return services instanceof Error ? Promise.reject(services) : services;
    const items = path.includes('mutatingwebhookconfigurations') ? [{ webhooks }, {}] : [];
    return { metadata: { resourceVersion: '1' }, items };
  };
  return { ...(await readPodWebhooks({ request } as unknown as KubernetesApi)), paths };
}

it('reads the selectors of webhooks for new pods, and their Service once', async () => {
  const namespaceSelector = { matchLabels: { mesh: 'on' }, matchExpressions: [{ key: 'a', operator: 'Exists' }] };
  const { webhooks, paths } = await read([
    { ...WEBHOOK, namespaceSelector },
    { ...WEBHOOK, failurePolicy: 'Ignore' },
  ]);
  expect(webhooks).toMatchObject([
    {
      matchesPods: true,
      failsClosed: true,
      service: { ...SERVICE, selector: { app: 'injector' } },
      namespaceSelector: [
        { key: 'mesh', operator: 'In', values: ['on'] },
        { key: 'a', operator: 'Exists', values: [] },
      ],
    },
    { failsClosed: false },
  ]);
  expect(paths).toHaveLength(3);
});

it.each([
  [{ apiGroups: ['*'], operations: ['*'], resources: ['*'] }, 1],
  [{ resources: ['*/*'] }, 1],
  [{ resources: ['pods/*'] }, 1],
  [{ resources: ['pods/eviction'] }, 0],
  [{ operations: ['UPDATE'] }, 0],
  [{ apiGroups: ['apps'] }, 0],
  [{ scope: 'Cluster' }, 0],
])('the rule %j gives %i webhooks', async (rule, count) => {
  expect((await read([{ ...WEBHOOK, rules: [{ ...RULE, ...rule }] }])).webhooks).toHaveLength(count);
});

it.each([
  [{ resources: ['*'] }, true],
  [{ resources: ['*'], scope: 'Namespaced' }, false],
  [{}, false],
])('the rule %j matches nodes too: %s', async (rule, matchesNodes) => {
  expect((await read([{ ...WEBHOOK, rules: [{ ...RULE, ...rule }] }])).webhooks).toMatchObject([{ matchesNodes }]);
});

it('leaves out a webhook with a url, and one whose Service is missing or selects nothing', async () => {
  expect((await read([{ ...WEBHOOK, clientConfig: { url: 'https://example.com' } }])).webhooks).toEqual([]);
  expect((await read([WEBHOOK], new CallError('rejected', '404', 'not found'))).webhooks).toEqual([]);
  expect((await read([WEBHOOK], { spec: {} })).webhooks).toEqual([]);
});

it('names a missing permission, and throws any other error', async () => {
  expect((await read([WEBHOOK], new CallError('denied', '403', 'forbidden'))).denied).toEqual(['get services']);
  await expect(read([WEBHOOK], new CallError('rejected', '500', 'etcd is down'))).rejects.toThrow('etcd is down');
});

it.each([
  ['Fail', [{ matchesPods: false, matchesNodes: true }]],
  ['Ignore', []],
])('keeps a webhook for nodes alone only if it can refuse them (%s)', async (failurePolicy, expected) => {
  const rules = [{ ...RULE, resources: ['nodes'] }];
  expect((await read([{ ...WEBHOOK, failurePolicy, rules }])).webhooks).toMatchObject(expected);
});
