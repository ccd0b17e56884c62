import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

/** The amounts in the rows of a page that `rows` matches. */
function amountsOf(page: string, rows: RegExp): string[] {
  const lines = readFileSync(page, 'utf8').split('\n');
  return lines.filter((line) => rows.test(line)).flatMap((line) => line.match(/\b\d+\.\d\d\b/g) ?? []);
}

it('the README repeats only monthly costs that docs/reference/cost.md computes', () => {
  const repeated = amountsOf('README.md', /\$\d/);
  expect(repeated).toHaveLength(2);
  expect(amountsOf('docs/reference/cost.md', /^\|/)).toEqual(expect.arrayContaining(repeated));
});
