import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { journalLines } from './journal.ts';

it('a line of the journal ends only at a line feed, however long it is', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'berth-journal-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'queues.jsonl');
  const written = [JSON.stringify(['a\u2028b\u2029c']), JSON.stringify(['日本'.repeat(50_000)]), '["cut o'];
  appendFileSync(file, written.join('\n'));
  const read: string[] = [];
  for await (const line of journalLines(file)) read.push(line);
  expect(read).toEqual(written);
});
