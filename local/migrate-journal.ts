import { createWriteStream, existsSync, renameSync } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { isOldJournalLine, newJournalLine } from '../lib/migration/old-journal.ts';
import { journalLines } from '../sim/sqs/journal.ts';

/** Takes the file of the queues to the present format, if it has an earlier one. It is replaced in one step. */
export async function migrateJournal(file: string): Promise<void> {
  if (!existsSync(file)) return;
  let isOld = false;
  for await (const line of journalLines(file)) isOld ||= isOldJournalLine(line);
  if (!isOld) return;
  async function* rewritten(): AsyncGenerator<string> {
    for await (const line of journalLines(file)) yield `${newJournalLine(line)}\n`;
  }
  await pipeline(rewritten, createWriteStream(`${file}.migrated`));
  renameSync(`${file}.migrated`, file);
}
