import { expect, it } from 'vitest';
import { configProblems } from './config.ts';

it.each([
  ['nodegroup', 'dev/workers'],
  ['nodegroup', 'dev:workers'],
  ['nodegroup', 'arn:aws:eks:eu-central-1:111122223333:nodegroup/dev/workers/0ac5e3f1'],
  ['nodegroups', 'spot, dev/workers'],
])('config.%s rejects the qualified name %s, and suggests the plain node group name', (key, written) => {
  expect(configProblems('eks', { [key]: written })).toEqual([
    { path: `spec.config.${key}`, message: expect.stringContaining('without its cluster: write "workers"') },
  ]);
  expect(configProblems('custom', { [key]: written })).toEqual([]);
});
