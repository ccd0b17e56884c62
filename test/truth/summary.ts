import { table } from '../../lib/cli/frame/table.ts';
import type { TestCounts } from '../tools/runner/tally.ts';

/** How a part went. */
export type Outcome = { readonly part: string; readonly beside: string } & (
  | { readonly kind: 'ran'; readonly counts: TestCounts; readonly comparisons: number }
  | { readonly kind: 'broke off' }
  | { readonly kind: 'left out'; readonly missing: readonly string[] }
);

/** `seconds` is the time from the start of a part to its end, during which other parts share the cores. */
export type TimedOutcome = Outcome & { readonly seconds: number };

/**
 * The tests over all parts. A part that broke off counts as one failed test. A part that was left out counts as
 * nothing; if every part was left out, nothing was compared, and that is a failure.
 */
export function countsOf(outcomes: readonly Outcome[]): TestCounts {
  const counts = outcomes.flatMap((outcome): TestCounts[] => {
    if (outcome.kind === 'ran') return [outcome.counts];
    return outcome.kind === 'broke off' ? [{ passed: 0, failed: 1 }] : [];
  });
  if (counts.length === 0) return { passed: 0, failed: 1 };
  return {
    passed: counts.reduce((sum, { passed }) => sum + passed, 0),
    failed: counts.reduce((sum, { failed }) => sum + failed, 0),
  };
}

/** A line for each part: how it went, and what to install for those that were left out. */
export function summaryTable(outcomes: readonly TimedOutcome[]): string {
  const head = ['part', 'beside', 'seconds', 'passed', 'failed', 'comparisons', ''];
  return table(
    head,
    outcomes.map((outcome) => [outcome.part, outcome.beside, outcome.seconds, ...cellsOf(outcome)]),
    'no part',
  );
}

function cellsOf(outcome: Outcome): (string | number)[] {
  switch (outcome.kind) {
    case 'ran':
      return [outcome.counts.passed, outcome.counts.failed, outcome.comparisons, ''];
    case 'broke off':
      return ['-', '-', '-', 'broke off (see above), which counts as one failure'];
    case 'left out':
      return ['-', '-', '-', `left out: this machine has no ${outcome.missing.join(', no ')}`];
  }
}
