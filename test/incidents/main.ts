import { runCommand } from '../nights/command.ts';
import { readRows } from '../nights/table.ts';
import { CASES, playRow, TABLE, writeRows } from './table.ts';

await runCommand({ noun: 'incident', cases: CASES, playRow, readRows: () => readRows(TABLE), writeRows });
