import { runCommand } from '../nights/command.ts';
import { readRows } from '../nights/table.ts';
import { INCIDENTS } from './cases.ts';
import { playRow, TABLE, writeRows } from './table.ts';

await runCommand({ noun: 'incident', cases: INCIDENTS, playRow, readRows: () => readRows(TABLE), writeRows });
