import { expect, test } from 'vitest';
import { CallError } from '../../errors.ts';
import { objectsIn, withOwnNames } from '../../installation/manifest-objects.ts';
import { manifestText } from '../../installation/manifests.ts';
import type { KubernetesApi } from '../../kubernetes/api.ts';
import { withPermissionWarning } from '../scaler/check.ts';
import { type Manifest, readInstalled } from '../scaler/installed.ts';
import { installedVerdicts } from './verdicts.ts';

const RIGHTS = objectsIn(manifestText('rbac'));

const [ROLE, ...OTHERS] = RIGHTS as Manifest[];
const without = (resource: string) => [
  { ...ROLE, rules: ROLE?.rules?.filter(({ resources }) => !resources?.includes(resource)) },
  ...OTHERS,
];
const OLDER = without('services');

function clusterWith(objects: readonly unknown[]): KubernetesApi {
  const request = async ({ path }: { path: string[] }) =>
    (objects as Manifest[]).find(({ kind, metadata }) =>
      path.join('/').endsWith(`/${kind.toLowerCase()}s/${metadata.name}`),
    ) ?? Promise.reject(new CallError('rejected', '404', 'not found'));
  return { request } as unknown as KubernetesApi;
}

test.each([
  ['those of the manifests', RIGHTS, 'ok'],
  ['those of addNodegroup', withOwnNames(RIGHTS), 'ok'],
  ['a part of each', [...withOwnNames(RIGHTS).slice(1), ...RIGHTS.slice(1)], 'problem'],
  ['all but one that a drain can do without', OLDER, 'warning'],
  ['all but the list of volumes, without which no node goes', without('persistentvolumes'), 'problem'],
])('the rights of a cluster that has %s', async (_, objects, outcome) => {
  expect(installedVerdicts(await readInstalled(clusterWith(objects), 'rbac'))).toMatchObject([{ outcome }]);
});

test.each([
  [clusterWith(OLDER), 'the node scaler may not get services'],
  [clusterWith(without('persistentvolumes')), 'may not list persistentvolumes. It removes no node'],
  [{ request: () => Promise.reject(new CallError('denied', '403', 'forbidden')) }, 'were not checked: forbidden'],
])('scaler check warns of rights that are missing or unreadable, and keeps the group well', async (api, text) => {
  const pools = await withPermissionWarning([{ object: 'a', well: true, notes: [] } as never], { api } as never);
  expect(pools).toMatchObject([{ well: true, notes: [{ kind: 'warning', message: expect.stringContaining(text) }] }]);
});
