import type { EpochMs } from '../../lib/time.ts';
import type { AnyCase } from './case-file.ts';
import { differences } from './expectation.ts';
import type { Way } from './outcome.ts';
import { planCaseOf, renamedCase } from './plan-case.ts';
import { reaperCaseOf } from './reaper/case.ts';
import { reaperDifferences } from './reaper/expectation.ts';
import { scalerCaseOf } from './scaler/case.ts';

/** The result of a case that was run one way. */
export interface CaseVerdict {
  readonly id: string;
  readonly way: string;
  /** Why the case fails; empty if it passes. */
  readonly problems: readonly string[];
}

/**
 * Runs `one` each way. `at` tells it from every other case that is run on the same tables. A case that cannot be run
 * fails.
 */
export async function* judged(
  one: AnyCase,
  at: number,
  ways: readonly Way[],
  now: EpochMs,
): AsyncGenerator<CaseVerdict> {
  const judge = JUDGES[kindOf(one)];
  for (const way of ways) {
    const problems = await tried(() => judge(one, { prefix: `case-${at}.`, way, now }));
    yield { id: one.id, way: way.name, problems };
  }
}

/** True if the local engine can run `one`. */
export function isCovered(one: AnyCase): boolean {
  return kindOf(one) !== 'other';
}

type Kind = 'plan' | 'window' | 'reaper' | 'scaler' | 'other';

/** Cases of the reaper and of the node scaler name no kind. */
function kindOf({ kind, content }: AnyCase): Kind {
  if (kind === 'plan' || kind === 'window') return kind;
  if (kind !== undefined) return 'other';
  const has = (...keys: readonly string[]) => keys.every((key) => key in content);
  if (has('retentionLimit', 'event', 'tasks')) return 'reaper';
  return has('cluster', 'steps', 'spec') ? 'scaler' : 'other';
}

interface Run {
  /** Beginning of the names that the case gets, to tell it from every other on the same tables. */
  readonly prefix: string;
  readonly way: Way;
  readonly now: EpochMs;
}

/** Runs a case of each kind. Answers why it fails. */
const JUDGES: { readonly [kind in Kind]: (one: AnyCase, run: Run) => Promise<readonly string[]> } = {
  async plan({ content }, { prefix, way, now }) {
    const planCase = planCaseOf(content);
    if ('problems' in planCase) return planCase.problems.map((problem) => `not a case of kind plan: ${problem}`);
    const renamed = renamedCase(planCase, prefix);
    return inNamesOfFile(differences(renamed, await way.run(renamed, now)), prefix);
  },

  window: ({ content }, { way }) => way.window(content),

  async reaper({ content }, { prefix, way, now }) {
    const reaperCase = reaperCaseOf(content, prefix);
    if ('problems' in reaperCase) return reaperCase.problems.map((problem) => `not a case of the reaper: ${problem}`);
    return inNamesOfFile(reaperDifferences(reaperCase, await way.reaper(reaperCase, now)), prefix);
  },

  async scaler({ content }, { way }) {
    const read = scalerCaseOf(content);
    if ('problems' in read) return read.problems.map((problem) => `not a case of the scaler: ${problem}`);
    return way.scaler(read.data);
  },

  other: async ({ kind }) => [
    `not covered yet: ${kind === undefined ? 'cases that name no kind, and are none of the reaper or of the node scaler' : `cases of kind ${kind}`}`,
  ],
};

function inNamesOfFile(problems: readonly string[], prefix: string): string[] {
  return problems.map((problem) => problem.replaceAll(prefix, ''));
}

async function tried(run: () => Promise<readonly string[]>): Promise<readonly string[]> {
  try {
    return await run();
  } catch (error) {
    return [`it could not be run: ${error instanceof Error ? error.message : String(error)}`];
  }
}
