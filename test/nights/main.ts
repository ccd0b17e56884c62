import { NIGHTS } from './cases/all.ts';
import { runCommand } from './command.ts';
import { play } from './play.ts';
import { readRows, rowOf, writeRows } from './table.ts';

await runCommand({
  noun: 'night',
  cases: NIGHTS,
  playRow: async (night, watch) => rowOf(night.name, await play(night, watch)),
  readRows,
  writeRows,
});
