import { expect, it } from 'vitest';
import { CallError } from '../errors.ts';
import { readBudgets } from './read-budgets.ts';
import type { ClusterSnapshot } from './state/observation.ts';

const SNAPSHOT = { nodes: [], pods: [{ name: 'db', isTied: true }] } as unknown as ClusterSnapshot;

it.each([
  ['are unknown after a passing failure', '500', 'unknown'],
  ['count as none without the permission, which would keep groups awake for good', '403', []],
])('the budgets %s', async (_, code, budgets) => {
  const cluster = { listDisruptionBudgets: () => Promise.reject(new CallError('unknown', code, 'the list failed')) };
  expect(await readBudgets(SNAPSHOT, { cluster })).toEqual({ ...SNAPSHOT, budgets, budgetErrorCode: code });
});
