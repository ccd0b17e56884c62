import { largest, sumOf, whole } from '../numbers.ts';
import { type Html, html } from './html.ts';

/** Colours of the page's style, each with a tone for light and one for dark pages. */
export type Colour = 'blue' | 'green' | 'orange' | 'purple' | 'pink' | 'yellow' | 'red' | 'grey' | 'ink';

export interface Series {
  readonly name: string;
  readonly colour: Colour;
  readonly dashed?: boolean;
  /** One value for each place on the x axis. A line with fewer values ends at its last one. */
  readonly values: readonly number[];
  /** Stands behind the name in the legend: `peak 93 %`. */
  readonly note?: string;
}

export interface Chart {
  /** Read out to people who cannot see the drawing, with the names and notes of the series. */
  readonly title: string;
  /** Places of the values on the x axis, ascending. Each value holds until the next place. */
  readonly at: readonly number[];
  readonly x: {
    readonly label: string;
    readonly domain: readonly [first: number, last: number];
    /** Distance between two ticks. */
    readonly step: number;
    readonly text: (value: number) => string;
  };
  readonly y: { readonly label: string; readonly text: (value: number) => string };
  /** Parts of a whole, stacked, the first one at the bottom. */
  readonly areas?: readonly Series[];
  readonly lines?: readonly Series[];
  /** A bound or threshold, drawn from edge to edge. */
  readonly limit?: { readonly value: number; readonly text: string };
  /** Events, which are numbered in the drawing. The text is shown under the pointer. */
  readonly events?: readonly { readonly at: number; readonly text: string }[];
}

/** Pixels of the drawing's own coordinates. The page scales it to its width. */
const [WIDTH, HEIGHT] = [960, 280];
const [LEFT, RIGHT, TOP, BOTTOM] = [64, 914, 28, 234];
/** Places that are closer than this, in pixels, are drawn as one. */
const RESOLUTION = 3;
/** Pixels that the number of an event takes in each direction. */
const EVENT_SIZE = 19;

/** Values over time as an SVG with its legend. Browsers show the values under the pointer without a script. */
export function chart({ title, at, x, y, areas = [], lines = [], limit, events = [] }: Chart): Html {
  const series = [...areas, ...lines];
  const stacked = areas.map((_, nth) => at.map((_place, index) => sumAt(areas.slice(0, nth + 1), index)));
  const most = largest([limit?.value ?? 0, ...(stacked.at(-1) ?? []), ...lines.flatMap(({ values }) => values)]);
  // Whole numbers have no ticks between them.
  const step = Math.max(roundStep(most, 5), y.text === whole ? 1 : 0);
  const top = Math.max(1, Math.ceil(most / step - 1e-9)) * step;
  const px = scale(x.domain, [LEFT, RIGHT]);
  const py = scale([0, top], [BOTTOM, TOP]);
  const drawn = distinctPlaces(at.map(px), (index) => sumAt(series, index));
  const path = (values: readonly number[], from: number) => {
    const corners = drawn
      .filter((index) => index < values.length)
      .map((index) => `H${px(at[index] ?? 0)}V${py(values[index] ?? 0)}`);
    return `M${px(at[0] ?? x.domain[0])} ${from}${corners.join('')}${values.length < at.length ? '' : `H${RIGHT}`}`;
  };
  const label = [title, ...series.map(({ name, note = '' }) => `${name} ${note}`.trim())].join('; ');
  return html`<ul class="legend">${series.map(legendEntry)}</ul>
<svg class="chart" viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img" aria-label="${label}">
<text class="unit" x="2" y="${TOP - 14}">${y.label}</text>
${multiples([0, top], step).map(
  (value) => html`<line class="grid" x1="${LEFT}" x2="${RIGHT}" y1="${py(value)}" y2="${py(value)}"/>
<text x="${LEFT - 8}" y="${py(value)}" dy="4" text-anchor="end">${y.text(value)}</text>`,
)}
${stacked
  .map((values, nth) => {
    // An area reaches down to the axis. The lower ones are drawn over it.
    return html`<path class="area" ${colourOf(areas[nth])} d="${path(values, BOTTOM)}V${BOTTOM}Z"/>`;
  })
  .reverse()}
${lines.map((line) => {
  const name = line.dashed ? 'line dashed' : 'line';
  return html`<path class="${name}" ${colourOf(line)} d="${path(line.values, py(line.values[0] ?? 0))}"/>`;
})}
${limit === undefined ? '' : limitLine(limit.text, py(limit.value))}
${multiples(x.domain, x.step).map(
  (value) => html`<text x="${px(value)}" y="${BOTTOM + 19}" text-anchor="middle">${x.text(value)}</text>`,
)}
<text class="unit" x="${(LEFT + RIGHT) / 2}" y="${BOTTOM + 39}" text-anchor="middle">${x.label}</text>
${drawn.map((index, nth) => {
  const from = px(at[index] ?? 0);
  const to = px(at[drawn[nth + 1] ?? at.length] ?? x.domain[1]);
  const values = series.map((one) => `${one.name} ${y.text(one.values[index] ?? one.values.at(-1) ?? 0)}`);
  const text = [x.text(at[index] ?? 0), ...values].join('\n');
  return html`<rect class="hover" x="${from}" y="${TOP}" width="${tenth(to - from)}" height="${BOTTOM - TOP}"><title>${text}</title></rect>`;
})}
${eventSigns(events.map((event) => ({ text: event.text, x: px(event.at) })))}
</svg>`;
}

function legendEntry({ name, note = '', ...series }: Series): Html {
  return html`<li><i ${colourOf(series)}></i>${name} <small>${note}</small></li>`;
}

function colourOf(series: Pick<Series, 'colour'> | undefined): Html {
  return html`style="color:var(--${series?.colour ?? 'ink'})"`;
}

function limitLine(text: string, y: number): Html {
  return html`<line class="limit" x1="${LEFT}" x2="${RIGHT}" y1="${y}" y2="${y}"/><text x="${LEFT + 6}" y="${y}" dy="14">${text}</text>`;
}

/** Each number stands in the highest row in which it covers no other. Lower rows are drawn later, over the lines of higher ones. */
function eventSigns(events: readonly { readonly text: string; readonly x: number }[]): Html[] {
  const rows: number[][] = [];
  const signs = events.map(({ text, x }, nth) => {
    const free = rows.findIndex((taken) => taken.every((other) => Math.abs(other - x) >= EVENT_SIZE));
    const row = free === -1 ? rows.push([]) - 1 : free;
    rows[row]?.push(x);
    return { row, sign: eventSign(text, x, TOP + 9 + row * EVENT_SIZE, nth) };
  });
  return signs.sort((a, b) => a.row - b.row).map(({ sign }) => sign);
}

function eventSign(text: string, x: number, y: number, nth: number): Html {
  return html`<g class="event"><title>${text}</title><line x1="${x}" x2="${x}" y1="${y}" y2="${BOTTOM}"/>
<circle cx="${x}" cy="${y}" r="8.5"/><text x="${x}" y="${y}" dy="4" text-anchor="middle">${nth + 1}</text></g>`;
}

function sumAt(series: readonly Series[], index: number): number {
  return sumOf(series, ({ values }) => values[index] ?? 0);
}

/**
 * The place with the largest sum of each few pixels: no peak is lost, and the file stays small. A place whose values hold
 * for longer is kept too, because the peak before it would otherwise seem to last.
 */
function distinctPlaces(pixels: readonly number[], sumAtPlace: (index: number) => number): number[] {
  const places = new Map<number, { readonly index: number; readonly sum: number }>();
  pixels.forEach((pixel, index) => {
    const column = Math.floor(pixel / RESOLUTION);
    const sum = sumAtPlace(index);
    if (sum > (places.get(column)?.sum ?? -1)) places.set(column, { index, sum });
  });
  const peaks = new Set([...places.values()].map(({ index }) => index));
  return pixels.flatMap((pixel, index) =>
    peaks.has(index) || (pixels[index + 1] ?? RIGHT) - pixel > RESOLUTION ? index : [],
  );
}

type Interval = readonly [min: number, max: number];

/** Maps the domain onto the range, in tenths of a pixel: nobody sees less, and it would double the file. */
function scale([min, max]: Interval, [from, to]: Interval): (value: number) => number {
  return (value) => tenth(max === min ? from : from + ((value - min) / (max - min)) * (to - from));
}

function tenth(value: number): number {
  return Math.round(value * 10) / 10;
}

/** A round number, 1, 2 or 5 times a power of ten, that fits into `span` about `count` times; 1 if there is no span. */
export function roundStep(span: number, count: number): number {
  if (!(span > 0)) return 1;
  const power = 10 ** Math.floor(Math.log10(span / count));
  const factor = [1, 2, 5, 10].find((candidate) => candidate * power * count >= span * 0.999) ?? 10;
  return factor * power;
}

const DAY = 86_400;
const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800, 3_600, 10_800, 21_600, 43_200, DAY];

/** A round step of time in seconds that fits into `span` seconds at most about `count` times. */
export function timeStep(span: number, count: number): number {
  const step = TIME_STEPS.find((candidate) => candidate * count >= span);
  return step ?? Math.max(1, Math.ceil(roundStep(span / DAY, count))) * DAY;
}

/** The multiples of `step` in the interval, both ends included. */
export function multiples([min, max]: Interval, step: number): number[] {
  const first = Math.ceil(min / step - 1e-9);
  const last = Math.floor(max / step + 1e-9);
  return Array.from({ length: Math.max(0, last - first + 1) }, (_, at) => (first + at) * step);
}
