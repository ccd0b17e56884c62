import { format } from 'node:util';

/** Stands for Vitest in the bundles of bundled-runner.ts. */

export { expect } from 'vitest';

export interface CollectedTest {
  readonly name: string;
  readonly run: () => unknown;
}

export const tests: CollectedTest[] = [];
const suites: string[] = [];

export function describe(name: string, collect: () => void): void {
  suites.push(name);
  collect();
  suites.pop();
}

export function it(title: string, run: () => unknown): void {
  const name = [...suites, title].join(' > ');
  const isTaken = tests.some((test) => test.name === name);
  tests.push({ name: isTaken ? `${name} (${tests.length})` : name, run });
}

function eachOf(define: (title: string, body: () => unknown) => void) {
  return (rows: readonly unknown[]) => (title: string, body: (...values: unknown[]) => unknown) => {
    for (const row of rows) {
      const values = Array.isArray(row) ? row : [row];
      define(format(title, ...values.slice(0, title.split('%').length - 1)), () => body(...values));
    }
  };
}

describe.each = eachOf(describe);
it.each = eachOf(it);
