/** Plays ordinary nights, and compares them with the recorded table. The last line is `N passed, N failed`. */
import { Command } from 'commander';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import { forgetAccount, NO_ACCOUNT } from '../support/no-account.ts';
import type { NightBed } from './bed.ts';
import { NIGHTS } from './cases/all.ts';
import { play } from './play.ts';
import { readRows, rowOf, writeRows } from './table.ts';

forgetAccount();
Object.assign(process.env, NO_ACCOUNT);

const command = new Command('npm run nights --')
  .argument('[names...]', 'the nights to play, where a final * matches any ending (default: all)')
  .option('--write', 'record the results in test/nights/table.md')
  .option('--trace', 'print the actions and waits of each tick')
  .parse();
const { write, trace } = command.opts();

function matches(name: string, asked: string): boolean {
  return asked.endsWith('*') ? name.startsWith(asked.slice(0, -1)) : name === asked;
}

function printTick(bed: NightBed, outcomes: readonly ObjectOutcome[]): void {
  console.log(`minute ${bed.minute}, ${bed.machines()} machines`);
  for (const { report, status } of outcomes) {
    for (const action of report.actions) console.log(`  ${Object.values(action).join(' ')}`);
    for (const { node, waitsFor } of status.drains ?? []) if (waitsFor) console.log(`  ${node}: ${waitsFor}`);
    for (const { type, message } of status.conditions) if (message) console.log(`  ${type}: ${message}`);
  }
}

const unknown = command.args.filter((asked) => !NIGHTS.some(({ name }) => matches(name, asked)));
if (unknown.length > 0)
  command.error(`there is no night ${unknown.join(', ')}: see the names in test/nights/table.md`, { exitCode: 2 });

const chosen = NIGHTS.filter(({ name }) => command.args.length === 0 || command.args.some((one) => matches(name, one)));
const rows = readRows();
let changed = 0;
for (const [at, night] of chosen.entries()) {
  console.log(`[${at + 1}/${chosen.length}] ${night.name}`);
  const row = rowOf(night.name, await play(night, trace ? printTick : undefined));
  if (row === rows.get(night.name)) {
    if (command.args.length > 0) console.log(`  ${row}`);
    continue;
  }
  console.log(`- ${rows.get(night.name) ?? 'not recorded'}\n+ ${row}`);
  changed += 1;
  rows.set(night.name, row);
}
if (write) writeRows(rows);
else if (changed > 0) console.log('If these changes are intended, record them with --write.');
const failed = write ? 0 : changed;
console.log(`${chosen.length - failed} passed, ${failed} failed`);
process.exitCode = Number(failed > 0);
