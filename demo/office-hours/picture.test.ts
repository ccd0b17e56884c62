import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { weekPicture } from './picture.ts';
import { officeSummaryOf } from './summary.ts';

const sample = (minute: number, machines: number) => ({
  minute,
  target: machines,
  machines,
  nodes: { active: machines, pending: 0, draining: 0, held: 0, lost: 0 },
  available: [12, 6, 2],
});

it('draws a step for each change of the machines, and states their hours', () => {
  const samples = [sample(0, 0), sample(360, 10), sample(400, 10), sample(720, 0)];
  const picture = weekPicture(
    officeSummaryOf({ samples, saving: { hours: 54, baseline: 3 }, violations: [] }, 1),
    samples,
  );
  expect(picture).toContain('<title>47 % fewer machine hours: 60 used, 54 saved</title>');
  expect(picture).toContain('H228.0V76.0H412.0V188.0H780');
});

it("has the same figures as the README's text for it", () => {
  const title = /<title>(.*)<\/title>/.exec(readFileSync('docs/images/office-hours.svg', 'utf8'))?.[1];
  const text = /uses (\S+) machine hours and saves (\S+), or (\d+ %)/;
  const [, used, saved, less] = text.exec(readFileSync('README.md', 'utf8')) ?? [];
  expect(title).toBe(`${less} fewer machine hours: ${used} used, ${saved} saved`);
});
