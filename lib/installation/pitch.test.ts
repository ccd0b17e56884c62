import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { berthCommand } from '../../test/support/command.ts';
import { PITCH } from './pitch.ts';
import { fromPackageRoot } from './root.ts';

const read = (file: string): string => readFileSync(fromPackageRoot(file), 'utf8');

it('the README, the package and the help begin with the same sentence', async () => {
  const { out } = await berthCommand({}, ['--help']);
  const afterHeadings = [read('README.md'), out].map((text) => text.split('\n\n')[1]?.replaceAll('\n', ' '));
  const openings = [...afterHeadings, JSON.parse(read('package.json')).description];
  expect(openings.map((text) => text.slice(0, PITCH.length))).toEqual([PITCH, PITCH, PITCH]);
});
