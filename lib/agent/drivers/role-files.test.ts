import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { templateSchema } from '../../model/template.ts';
import { createRoleFiles, roleMountOf } from './role-files.ts';

it("any user of a task's container can enter the folder of its credentials, but no other user of the machine", () => {
  const root = mkdtempSync(join(tmpdir(), 'berth-role-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  createRoleFiles(join(root, 'task'), templateSchema.parse({ image: 'web' }), undefined);
  const { source = '' } = roleMountOf(join(root, 'task'));
  expect([source, dirname(source)].map((folder) => statSync(folder).mode & 0o777)).toEqual([0o755, 0o700]);
});
