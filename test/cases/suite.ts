import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { systemClock } from '../../lib/time.ts';
import { type AnyCase, readCaseFile } from './case-file.ts';
import { type CaseVerdict, judged } from './judge.ts';
import type { Way } from './outcome.ts';
import { PURE_WAY } from './pure-way.ts';

/** A case with its position among all cases, which keeps its names apart from those of other cases on the same tables. */
export interface NumberedCase extends AnyCase {
  readonly at: number;
  readonly title: string;
}

/** Runs a case one way and returns its problems. */
export async function verdictOf(
  { at, title: _shown, ...one }: NumberedCase,
  way: Way,
): Promise<CaseVerdict['problems']> {
  for await (const { problems } of judged(one, at, [way], systemClock())) return problems;
  throw new Error(`case ${one.id} was not judged`);
}

/** The case files of each job. */
const FILES = {
  applier: ['plan-applier.json'],
  reaper: ['task-reaper.json', 'task-reaper-clocks.json'],
  scaler: ['node-scaler.json', 'node-scaler-live.json', 'node-scaler-pods.json'],
};

export function casesOf(job: keyof typeof FILES): readonly NumberedCase[] {
  return FILES[job]
    .flatMap((file) => readCaseFile(fileURLToPath(new URL(`data/${file}`, import.meta.url))))
    .map((one, at): NumberedCase => ({ ...one, at, title: String(one.content.description) }));
}

/** Checks that there are `atLeast` so many cases, and none twice. */
export function testCaseIds(cases: readonly NumberedCase[], atLeast: number): void {
  it('the files have each case once', () => {
    const ids = cases.map(({ id }) => id);
    expect(ids.length).toBe(new Set(ids).size);
    expect(ids.length).toBeGreaterThanOrEqual(atLeast);
  });
}

/** The scaler's pure code talks to a simulated cluster over HTTPS. So `npm test` has time only for each twentieth of its cases. */
export const isQuickScalerCase = ({ at }: NumberedCase): boolean => at % 20 === 0;

export function testPureCases(cases: readonly NumberedCase[]): void {
  describe('through the pure code', () => {
    it.each(cases)('$id: $title', async (one) => {
      expect(await verdictOf(one, PURE_WAY)).toEqual([]);
    });
  });
}
