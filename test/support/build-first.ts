import { built } from '../../lib/installation/built.ts';

/** Builds what is stale before the first test. Otherwise the command of some test would, and say so in its output. */
export default function buildFirst(): void {
  for (const part of ['functions', 'engine', 'command', 'console', 'machine'] as const) built(part);
}
