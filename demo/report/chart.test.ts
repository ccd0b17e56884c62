import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { whole } from '../numbers.ts';
import { type Chart, chart, multiples, roundStep, timeStep } from './chart.ts';
import { html } from './html.ts';

describe('steps between ticks', () => {
  test.each([
    [100, 5, 20],
    [93, 5, 20],
    [1, 5, 0.2],
    [0.014, 5, 0.005],
    [7, 5, 2],
    [50_000, 5, 10_000],
    [0, 5, 1],
  ])('a span of %d with about %i ticks has the step %d', (span, count, step) => {
    expect(roundStep(span, count)).toBeCloseTo(step, 10);
  });

  test.each([
    [20, 12, 2],
    [95, 12, 10],
    [600, 12, 60],
    [86_400, 9, 3 * 3_600],
    [4 * 86_400, 9, 43_200],
    [30 * 86_400, 9, 5 * 86_400],
    [150 * 86_400, 9, 20 * 86_400],
  ])('%d seconds with at most %i ticks have the step %d', (span, count, step) => {
    expect(timeStep(span, count)).toBe(step);
  });

  test('both ends of an interval can have a tick', () => {
    expect(multiples([0, 1], 0.2)).toHaveLength(6);
    expect(multiples([15, 42], 10)).toEqual([20, 30, 40]);
    expect(multiples([1, 2], 10)).toEqual([]);
  });

  test('every span has between two and six ticks', () => {
    fc.assert(
      fc.property(fc.double({ min: 1e-6, max: 1e12, noNaN: true }), (span) => {
        const ticks = multiples([0, span * 1.001], roundStep(span, 5)).length;
        expect(ticks).toBeGreaterThanOrEqual(2);
        expect(ticks).toBeLessThanOrEqual(6);
      }),
    );
  });
});

test('text and attributes in a template cannot add markup', () => {
  expect(html`<b title="${'"><script>'}">${['<i>', html`<u>&</u>`, 1]}</b>`.text).toBe(
    '<b title="&#34;&#62;&#60;script&#62;">&#60;i&#62;<u>&</u>1</b>',
  );
});

describe('a chart', () => {
  const frame: Chart = {
    title: 'What <it> shows',
    at: [0, 5, 10],
    x: { label: 'seconds', domain: [0, 10], step: 5, text: (at) => `${at} s` },
    y: { label: 'tasks', text: whole },
  };
  const draw = (more: Partial<Chart>) => chart({ ...frame, ...more }).text;

  test('draws each value of a line until the next one', () => {
    const drawing = draw({ lines: [{ name: 'a', colour: 'blue', values: [0, 4, 2] }] });
    expect(drawing).toContain('<path class="line" style="color:var(--blue)" d="M64 234H64V234H489V28H914V131H914"/>');
  });

  test('stacks areas, the first one at the bottom and drawn last', () => {
    const drawing = draw({
      areas: [
        { name: 'a', colour: 'blue', values: [1, 2, 2] },
        { name: 'b', colour: 'red', values: [1, 2, 0] },
      ],
    });
    const paths = [...drawing.matchAll(/class="area" style="color:var\(--(\w+)\)" d="([^"]+)"/g)];
    expect(paths.map(([, colour, path]) => [colour, path])).toEqual([
      ['red', 'M64 234H64V131H489V28H914V131H914V234Z'],
      ['blue', 'M64 234H64V182.5H489V131H914V131H914V234Z'],
    ]);
  });

  test('ends a line with fewer values at its last one', () => {
    const drawing = draw({ lines: [{ name: 'short', colour: 'blue', dashed: true, values: [0, 4] }] });
    expect(drawing).toContain('class="line dashed" style="color:var(--blue)" d="M64 234H64V234H489V28"');
  });

  test('has units, a legend, and words for people who cannot see it', () => {
    const drawing = draw({ lines: [{ name: 'first', colour: 'blue', values: [0, 4, 2], note: 'peak 4' }] });
    expect(drawing).toContain('role="img" aria-label="What &#60;it&#62; shows; first peak 4"');
    expect(drawing).toContain('<li><i style="color:var(--blue)"></i>first <small>peak 4</small></li>');
    for (const word of ['>seconds<', '>tasks<', '>5 s<', '>2<']) expect(drawing).toContain(word);
  });

  test('shows the values under the pointer', () => {
    const drawing = draw({ lines: [{ name: 'first', colour: 'blue', values: [0, 4, 2] }] });
    expect(drawing.match(/class="hover"/g)).toHaveLength(3);
    expect(drawing).toContain('<title>5 s\nfirst 4</title>');
  });

  test('draws a limit from edge to edge, and numbers events in rows', () => {
    const events = [
      { at: 5, text: 'a <machine> fails' },
      { at: 5, text: 'at the same time' },
    ];
    const drawing = draw({ limit: { value: 4, text: 'bound <4>' }, events });
    expect(drawing).toContain('<line class="limit" x1="64" x2="914" y1="28" y2="28"/>');
    expect(drawing).toContain('bound &#60;4&#62;');
    expect(drawing).toContain('<title>a &#60;machine&#62; fails</title>');
    expect([...drawing.matchAll(/<circle cx="489" cy="(\d+)"/g)].map(([, y]) => Number(y))).toEqual([37, 56]);
  });

  test('ends a short peak where it ended, although no other value follows for long', () => {
    const drawing = draw({ at: [0, 5, 5.01, 9], lines: [{ name: 'one', colour: 'blue', values: [0, 4, 0, 0] }] });
    expect(drawing).toMatch(/H489V28H489\.\dV234/);
  });

  test('keeps the largest of close values, so that no peak is lost and the file stays small', () => {
    const at = Array.from({ length: 20_000 }, (_, index) => index / 2_000);
    const values = at.map((_, index) => (index === 777 ? 4 : 1));
    const drawing = draw({ at, lines: [{ name: 'one', colour: 'blue', values }] });
    expect(drawing).toMatch(/H[\d.]+V28H/);
    expect(drawing.length).toBeLessThan(80_000);
  });
});

test('the numbers of close events never cover each other', () => {
  const events = [0, 1, 2, 3, 4, 5, 500, 6, 501].map((at) => ({ at, text: 'an event' }));
  const x = { label: 'x', domain: [0, 1000] as const, step: 500, text: String };
  const { text } = chart({ title: 'a', at: [0], x, y: { label: 'y', text: String }, events });
  const centres = [...text.matchAll(/cx="([\d.]+)" cy="([\d.]+)"/g)].map(
    ([, cx, cy]) => [Number(cx), Number(cy)] as const,
  );
  expect(centres).toHaveLength(9);
  const distances = centres.flatMap((a, at) => centres.slice(0, at).map((b) => Math.hypot(a[0] - b[0], a[1] - b[1])));
  expect(Math.min(...distances)).toBeGreaterThanOrEqual(17);
});
