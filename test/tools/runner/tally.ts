/** How many of the checks and tests held and how many did not. */
export interface TestCounts {
  readonly passed: number;
  readonly failed: number;
}

/** The part of a report of Vitest's `json` reporter that is used here. */
export interface TestReport {
  readonly testResults: readonly {
    readonly name?: string;
    readonly status: string;
    /** The error of a file that could not be loaded, or of one of its hooks. */
    readonly message?: string;
    readonly assertionResults: readonly {
      readonly fullName?: string;
      readonly failureMessages?: readonly string[] | null;
      readonly status: string;
      /** What the test itself has told; see `test/truth/comparisons.ts` and `test/support/needs-linux.ts`. */
      readonly meta?: { readonly comparisons?: number; readonly skippedBecause?: string };
    }[];
  }[];
}

export interface TestRun {
  /** Exit status of vitest, or null if a signal ended it. */
  readonly status: number | null;
  /** Undefined when vitest ended without having written one. */
  readonly report: TestReport | undefined;
  /** True if tests were chosen by name (`-t`): only then may a test be skipped without a reason. */
  readonly chosenByName: boolean;
}

type TestResult = TestReport['testResults'][number]['assertionResults'][number];

function countsAsFailed({ status, meta }: TestResult, chosenByName: boolean): boolean {
  return status === 'failed' || !(status === 'passed' || chosenByName || meta?.skippedBecause);
}

/**
 * Counts a run of vitest. A file that cannot be loaded, a hook that fails, a test that is skipped without a reason, a crash,
 * an error outside any test and a run without a test each count as failed: none of them is to look like success.
 */
export function tallyOf({ status, report, chosenByName }: TestRun): TestCounts {
  let passed = 0;
  let failed = 0;
  for (const file of report?.testResults ?? []) {
    passed += file.assertionResults.filter((test) => test.status === 'passed').length;
    const failedHere = file.assertionResults.filter((test) => countsAsFailed(test, chosenByName)).length;
    failed += file.status === 'failed' ? Math.max(1, failedHere) : failedHere;
  }
  if (failed === 0 && (status !== 0 || passed === 0)) failed = 1;
  return { passed, failed };
}

/** One line for each failure. `.ci/run` repeats the lines that begin like these at its end, where a long log is read. */
export function failureLines({ report, chosenByName }: TestRun): string[] {
  const line = (what: string | undefined, why = '') => `failed: ${what}: ${why.replace(/\s+/g, ' ').slice(0, 400)}`;
  return (report?.testResults ?? []).flatMap(({ name, status, message, assertionResults }) => {
    // Vitest skips the tests after a failed hook. Their names would hide the cause.
    if (status === 'failed' && !assertionResults.some((test) => test.status === 'failed')) return [line(name, message)];
    return assertionResults
      .filter((test) => countsAsFailed(test, chosenByName))
      .map((test) => {
        const why = test.status === 'failed' ? test.failureMessages?.[0] : 'skipped without a reason';
        return line(`${name} > ${test.fullName}`, why);
      });
  });
}

/** One line for each test that this system cannot run, with the reason. */
export function skippedLines(report: TestReport | undefined): string[] {
  const tests = (report?.testResults ?? []).flatMap(({ assertionResults }) => assertionResults);
  return tests.flatMap(({ fullName, meta }) =>
    meta?.skippedBecause ? `${fullName}: left out, since ${meta.skippedBecause}` : [],
  );
}
