import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

/** The amounts in the rows of a page that `rows` matches. */
function amountsOf(page: string, rows: RegExp): string[] {
  const lines = readFileSync(page, 'utf8').split('\n');
  return lines.filter((line) => rows.test(line)).flatMap((line) => line.match(/\b\d+\.\d\d\b/g) ?? []);
}

it.each([
  ['docs/limits.md', /^\| (Default|With |Node scaler|A node|Another)|^Lambda also publishes metrics/, 11],
  ['README.md', /\$\d/, 3],
])('%s repeats only monthly costs that docs/cost.md computes', (page, rows, count) => {
  const repeated = amountsOf(page, rows);
  expect(repeated).toHaveLength(count);
  expect(amountsOf('docs/cost.md', /^\|/)).toEqual(expect.arrayContaining(repeated));
});
