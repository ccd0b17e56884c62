import { expect, it } from 'vitest';
import { taskOf } from '../../test/support/builders.ts';
import type { NodeId } from '../ids.ts';
import { SERVICE_PARTITIONS } from './keys.ts';
import { taskItem } from './records.ts';

it.each([
  ['with slots', (at: number) => ({ slot: at })],
  ['that is global', (at: number) => ({ slot: undefined, nodeId: `n${at}` as NodeId })],
])('the tasks of a service %s are spread over all its partitions of the by-service index', (_kind, placeOf) => {
  const keys = Array.from({ length: 100 }, (_, at) => taskItem({ ...taskOf('t'), ...placeOf(at) }).poolService);
  expect(new Set(keys).size).toBe(SERVICE_PARTITIONS);
});
