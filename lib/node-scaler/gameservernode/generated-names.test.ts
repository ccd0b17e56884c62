import { expect, test } from 'vitest';
import type { EpochMs } from '../../time.ts';
import { matchNodegroup } from './generated-names.ts';

const SUFFIX = '20261230005109356100000001';
const [OLD, NEW] = [`workers-${SUFFIX}`, 'workers-0c7e41b9f3a85d62e09b17c4fa'];
const TWIN = 'workers-e3d1907ab54c28f6710dc9e45b';
const staying = (name: string) => ({ name, createdAt: (name === OLD ? 1 : 2) as EpochMs, isDeleting: false });
const deleting = (name: string) => ({ ...staying(name), isDeleting: true });

test.each([
  ['the exact name before a generated one, which it lists', [staying(OLD), staying('workers')], 'workers', [OLD]],
  ['the oldest generated name, and lists the others', [staying(NEW), staying(OLD)], OLD, [NEW]],
  ['the first name of two groups of one age', [staying(TWIN), staying(NEW)], NEW, [TWIN]],
  ['no group that is being deleted', [deleting(OLD), staying(NEW)], NEW, []],
  ['the oldest if all are being deleted', [deleting(NEW), deleting(OLD)], OLD, []],
  ['no group of a longer name', [staying(`workers-gpu-${SUFFIX}`), staying(`workers2-${SUFFIX}`)], 'workers', []],
  ['no other suffix', [staying('workers-2'), staying(`${OLD}0`), staying(OLD.slice(0, -1))], 'workers', []],
])('a node group name without the Terraform suffix resolves to %s', (_, groups, name, others) => {
  expect(matchNodegroup('workers', groups)).toEqual({ written: 'workers', name, others });
});
