import { expect, it, vi } from 'vitest';
import { CallError } from '../errors.ts';
import type { KubernetesApi } from './api.ts';
import { readWantedPods } from './owners.ts';

const read = (request: KubernetesApi['request']) =>
  readWantedPods({ request, close: vi.fn() }, { kind: 'StatefulSet', namespace: 'shop', name: 'db' }, 1000);
const failing = (code: string) => () => Promise.reject(new CallError('rejected', code, 'no'));

it('reads how many pods an owner wants', async () => {
  const request = vi.fn<KubernetesApi['request']>(async () => ({ metadata: {}, spec: { replicas: 3 } }));
  expect(await read(request)).toBe(3);
  expect(request.mock.lastCall?.[0].path.join('/')).toBe('apis/apps/v1/namespaces/shop/statefulsets/db');
});

it('an owner that is gone or being deleted wants no pods', async () => {
  const deleting = { metadata: { deletionTimestamp: '2026-01-15T12:00:00Z' }, spec: { replicas: 3 } };
  expect([await read(failing('404')), await read(async () => deleting)]).toEqual([0, 0]);
});

it('passes other errors on', async () => {
  await expect(read(failing('403'))).rejects.toMatchObject({ code: '403' });
});
