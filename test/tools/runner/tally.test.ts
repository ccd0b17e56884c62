import { describe, expect, it } from 'vitest';
import { failureLines, type TestReport, tallyOf } from './tally.ts';

describe('tallyOf', () => {
  const report = (status: string, ...tests: string[]): TestReport => ({
    testResults: [{ status, assertionResults: tests.map((one) => ({ status: one })) }],
  });

  it.each([
    ['passed', { status: 0, report: report('passed', 'passed', 'passed') }, { passed: 2, failed: 0 }],
    ['failed', { status: 1, report: report('failed', 'passed', 'failed') }, { passed: 1, failed: 1 }],
    ['skipped', { status: 0, report: report('passed', 'passed', 'skipped') }, { passed: 1, failed: 1 }],
    ['todo', { status: 0, report: report('passed', 'passed', 'todo') }, { passed: 1, failed: 1 }],
    ['not loaded', { status: 1, report: report('failed') }, { passed: 0, failed: 1 }],
    ['no report', { status: 1, report: undefined }, { passed: 0, failed: 1 }],
    ['no report, status 0', { status: 0, report: undefined }, { passed: 0, failed: 1 }],
    ['ended by a signal', { status: null, report: report('passed', 'passed') }, { passed: 1, failed: 1 }],
    ['an error outside the tests', { status: 1, report: report('passed', 'passed') }, { passed: 1, failed: 1 }],
    ['nothing ran', { status: 0, report: { testResults: [] } }, { passed: 0, failed: 1 }],
  ])('%s', (_, run, expected) => {
    expect(tallyOf({ ...run, chosenByName: false })).toEqual(expected);
  });
});

describe('failureLines', () => {
  const assertionResults = [
    { fullName: 'adds', status: 'passed' },
    { fullName: 'reads', status: 'skipped' },
    { fullName: 'mounts', status: 'skipped', meta: { skippedBecause: 'it needs Linux' } },
  ];
  const linesOf = (file: { status: string; message?: string }, chosenByName = false) =>
    failureLines({ status: 0, report: { testResults: [{ name: 'a.ts', assertionResults, ...file }] }, chosenByName });

  it('names a test that is skipped without a reason', () => {
    expect(linesOf({ status: 'passed' })).toEqual(['failed: a.ts > reads: skipped without a reason']);
  });

  it('names no skipped test if tests were chosen by name', () => {
    expect(linesOf({ status: 'passed' }, true)).toEqual([]);
  });

  it("gives a hook's error instead of the tests that were skipped after it", () => {
    expect(linesOf({ status: 'failed', message: 'no server' })).toEqual(['failed: a.ts: no server']);
  });
});
