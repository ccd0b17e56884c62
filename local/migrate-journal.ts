import { createReadStream, createWriteStream, existsSync, renameSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { isOldJournalLine, newJournalLine } from '../lib/migration/old-journal.ts';

/** Takes the file of the queues to the present format, if it has an earlier one. It is replaced in one step. */
export async function migrateJournal(file: string): Promise<void> {
  if (!existsSync(file)) return;
  const lines = () => createInterface({ input: createReadStream(file), crlfDelay: Number.POSITIVE_INFINITY });
  let isOld = false;
  for await (const line of lines()) isOld ||= isOldJournalLine(line);
  if (!isOld) return;
  async function* rewritten(): AsyncGenerator<string> {
    for await (const line of lines()) yield `${newJournalLine(line)}\n`;
  }
  await pipeline(rewritten, createWriteStream(`${file}.migrated`));
  renameSync(`${file}.migrated`, file);
}
