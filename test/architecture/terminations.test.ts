import { expect, it } from 'vitest';
import { read, repositoryFiles } from './repository.ts';

/** Any use of these methods. The name of the operation in quotes is none, and neither is a key of a stand-in. */
const TERMINATES = /(?<!')\bendMachines?\b(?!:)/;

it('only one file asks a provider to terminate machines, so that every termination is recorded', () => {
  const sources = repositoryFiles().filter((path) => /^(?!test\/|lib\/providers\/).*(?<!\.test)\.ts$/.test(path));
  expect(sources.filter((path) => TERMINATES.test(read(path)))).toEqual([
    'lib/node-scaler/context/terminations.ts',
    // This file only declares them.
    'lib/node-scaler/state/ports.ts',
  ]);
});
