import { expect, test } from 'vitest';
import { CallError } from '../../errors.ts';
import { objectsIn, withOwnNames } from '../../installation/manifest-objects.ts';
import { manifestText } from '../../installation/manifests.ts';
import type { KubernetesApi } from '../../kubernetes/api.ts';
import { readInstalled } from './installed.ts';
import { installedVerdicts, type Manifest } from './verdicts.ts';

const RIGHTS = objectsIn(manifestText('rbac'));

test.each([
  ['those of the manifests', RIGHTS, 'ok'],
  ['those of addNodegroup', withOwnNames(RIGHTS), 'ok'],
  ['a part of each', [...withOwnNames(RIGHTS).slice(1), ...RIGHTS.slice(1)], 'problem'],
])('the rights of a cluster that has %s', async (_, objects, outcome) => {
  const request = async ({ path }: { path: string[] }) =>
    (objects as Manifest[]).find(({ kind, metadata }) =>
      path.join('/').endsWith(`/${kind.toLowerCase()}s/${metadata.name}`),
    ) ?? Promise.reject(new CallError('rejected', '404', 'not found'));
  const pairs = await readInstalled({ request } as unknown as KubernetesApi, 'rbac');
  expect(installedVerdicts(pairs)).toMatchObject([{ outcome }]);
});
