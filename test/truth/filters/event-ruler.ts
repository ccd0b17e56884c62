import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../command.ts';

/** For each pattern: the events that it lets through, as a mark for each event, or that the pattern is invalid. */
export function matchesOfEventRuler(
  patterns: readonly string[],
  events: readonly object[],
): (readonly boolean[] | 'invalid')[] {
  const folder = temporaryFolder();
  const [patternFile, eventFile] = [join(folder, 'patterns.json'), join(folder, 'events.jsonl')];
  try {
    writeFileSync(patternFile, JSON.stringify(patterns));
    writeFileSync(eventFile, events.map((event) => JSON.stringify(event)).join('\n'));
    const program = join(import.meta.dirname, 'Match.java');
    const jars = join(process.env.EVENT_RULER_JARS ?? '', '*');
    // The run is too short for the optimizing compiler to pay off.
    const quick = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
    const output = execFileSync('java', [...quick, '-cp', jars, program, patternFile, eventFile], { encoding: 'utf8' });
    return output
      .trimEnd()
      .split('\n')
      .map((line) => (line === 'invalid' ? line : [...line].map((mark) => mark === '1')));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
