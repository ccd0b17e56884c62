import { Command } from 'commander';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import { forgetAccount, NO_ACCOUNT } from '../support/no-account.ts';
import type { NightBed } from './bed.ts';
import type { Watcher } from './play.ts';

/** Cases whose results are recorded in a table, one row each. */
interface RecordedCases<Case> {
  /** Its plural is the name of the folder and of the npm script. */
  readonly noun: string;
  readonly cases: readonly Case[];
  playRow(one: Case, watch?: Watcher): Promise<string>;
  readRows(): Map<string, string>;
  writeRows(rows: ReadonlyMap<string, string>): void;
}

/** Plays the cases that the command line names, and compares them with the table. The last line is `N passed, N failed`. */
export async function runCommand<Case extends { readonly name: string }>(recorded: RecordedCases<Case>): Promise<void> {
  const { noun, cases, playRow, readRows, writeRows } = recorded;
  forgetAccount();
  Object.assign(process.env, NO_ACCOUNT);
  const table = `test/${noun}s/table.md`;
  const command = new Command(`npm run ${noun}s --`)
    .argument('[names...]', `the ${noun}s to play, where * matches any text (default: all)`)
    .option('--write', `record the results in ${table}`)
    .option('--trace', 'print the actions and waits of each tick')
    .parse();
  const { write, trace } = command.opts();
  const unknown = command.args.filter((asked) => !cases.some(({ name }) => matches(name, asked)));
  if (unknown.length > 0)
    command.error(`there is no ${noun} ${unknown.join(', ')}: see the names in ${table}`, { exitCode: 2 });

  const chosen = cases.filter(
    ({ name }) => command.args.length === 0 || command.args.some((one) => matches(name, one)),
  );
  const rows = readRows();
  const changed = new Map<string, string>();
  for (const [at, one] of chosen.entries()) {
    console.log(`[${at + 1}/${chosen.length}] ${one.name}`);
    const row = await playRow(one, trace ? printTick : undefined);
    if (row === rows.get(one.name)) {
      if (command.args.length > 0) console.log(`  ${row}`);
      continue;
    }
    console.log(`- ${rows.get(one.name) ?? 'not recorded'}\n+ ${row}`);
    changed.set(one.name, row);
  }
  // Another run may have recorded other rows meanwhile.
  if (write) writeRows(new Map([...readRows(), ...changed]));
  else if (changed.size > 0) console.log('If these changes are intended, record them with --write.');
  const failed = write ? 0 : changed.size;
  console.log(`${chosen.length - failed} passed, ${failed} failed`);
  process.exitCode = Number(failed > 0);
}

function matches(name: string, asked: string): boolean {
  return new RegExp(`^${asked.replace(/[^\w*]/g, '\\$&').replaceAll('*', '.*')}$`).test(name);
}

function printTick(bed: NightBed, outcomes: readonly ObjectOutcome[]): void {
  console.log(`minute ${bed.minute}, ${bed.machines()} machines`);
  for (const { report, status } of outcomes) {
    for (const action of report.actions) console.log(`  ${Object.values(action).join(' ')}`);
    for (const { node, waitsFor } of status.drains ?? []) if (waitsFor) console.log(`  ${node}: ${waitsFor}`);
    for (const { type, message } of status.conditions) if (message) console.log(`  ${type}: ${message}`);
  }
}
