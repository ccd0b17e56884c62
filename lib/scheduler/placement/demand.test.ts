import { expect, it } from 'vitest';
import { templateSchema } from '../../model/template.ts';
import { localDataPaths } from './demand.ts';

const PATHS = ['/data', '/data/db', '/database', '/mnt/efs/data'];
const template = templateSchema.parse({
  image: 'db',
  mounts: PATHS.map((source) => ({ type: 'bind', source, target: source })),
});

it.each<[string[] | undefined, string[]]>([
  [
    ['/scratch', '/data'],
    ['/data', '/data/db'],
  ],
  [[], []],
  [undefined, PATHS],
])('a group whose own disks are mounted at %j deletes the data in %j with a machine', (localMounts, paths) => {
  expect(localDataPaths({ movable: false }, template, localMounts && { localMounts })).toEqual(paths);
});
