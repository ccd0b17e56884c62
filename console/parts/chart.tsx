import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import Plot from 'uplot';
import { clock } from '../format.ts';

export interface Series {
  readonly label: string;
  /** The name of a colour of the style sheet. */
  readonly colour: string;
  readonly draw: 'area' | 'line' | 'dashes' | 'bars';
  /** One for each time; null where it is not known. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  /** What it shows, for those who cannot see it. */
  readonly label: string;
  /** Milliseconds since 1970, rising. */
  readonly times: readonly number[];
  readonly series: readonly Series[];
  readonly height: number;
}

/** Counts over time. Each holds until the next time. */
export function Chart({ label, times, series, height }: ChartProps): VNode {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<Plot | undefined>(undefined);
  const data = [times.map((at) => at / 1000), ...series.map(({ values }) => [...values])] as Plot.AlignedData;
  const shape = JSON.stringify(series.map(({ label, colour, draw }) => [label, colour, draw]));
  // The plot is made again only for other series. New values go into the one that is there.
  useEffect(() => {
    const element = box.current as HTMLDivElement;
    const made = new Plot({ ...optionsOf(series), width: element.clientWidth, height }, data, element);
    const resized = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }));
    const redraw = (): void => made.redraw(true, true);
    resized.observe(element);
    addEventListener('berth-theme', redraw);
    plot.current = made;
    return () => {
      removeEventListener('berth-theme', redraw);
      resized.disconnect();
      made.destroy();
    };
  }, [shape, height]);
  useEffect(() => plot.current?.setData(data), [JSON.stringify(data)]);
  return <div class="chart" ref={box} role="img" aria-label={label} />;
}

function styleOf(colour: string, percent: number): string {
  return `color-mix(in srgb, var(--${colour}) ${percent}%, transparent)`;
}

/** How much of its colour fills a series, in percent. */
const FILLS = { area: 20, bars: 100, line: 0, dashes: 0 } as const;

/** The colour in the present theme. A canvas cannot resolve `light-dark()`, so an element does. */
function colourOf(name: string, percent = 100): () => string {
  return () => {
    const probe = document.body.appendChild(document.createElement('i'));
    probe.style.color = styleOf(name, percent);
    const { color } = getComputedStyle(probe);
    probe.remove();
    return color;
  };
}

const DAY = new Intl.DateTimeFormat('en-GB', { weekday: 'short', day: 'numeric' });
const TIME = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit' });

function tickText(seconds: number): string {
  const time = TIME.format(seconds * 1000);
  return time === '00:00' ? DAY.format(seconds * 1000) : time;
}

function optionsOf(series: readonly Series[]): Omit<Plot.Options, 'width' | 'height'> {
  const axis = { stroke: colourOf('soft'), grid: { stroke: colourOf('line'), width: 1 }, ticks: { show: false } };
  const steps = [0, 1, 2, 3, 4].flatMap((power) => [1, 2, 5].map((step) => step * 10 ** power));
  // The legend is made only once, so it gets the style sheet's colours, which follow the theme.
  const marker = (index: number, isFill: boolean): string => {
    const { colour, draw } = series[index - 1] as Series;
    return styleOf(colour, isFill ? FILLS[draw] : 100);
  };
  return {
    legend: {
      markers: { stroke: (_plot, index) => marker(index, false), fill: (_plot, index) => marker(index, true) },
    },
    cursor: { drag: { x: false, y: false }, y: false },
    scales: { y: { range: (_plot, _least, most) => [0, Math.max(1, Math.ceil((most ?? 0) * 1.1))] } },
    axes: [
      { ...axis, size: 28, space: 70, values: (_plot, ticks) => ticks.map(tickText) },
      { ...axis, size: 40, incrs: steps },
    ],
    series: [
      { label: 'Time', value: (_plot, seconds) => (seconds === null ? '' : clock(seconds * 1000)) },
      ...series.map(({ label, colour, draw }): Plot.Series => {
        const paths =
          draw === 'bars' ? Plot.paths.bars?.({ align: 1, size: [0.85] }) : Plot.paths.stepped?.({ align: 1 });
        return {
          label,
          stroke: colourOf(colour),
          width: draw === 'bars' ? 0 : 2,
          points: { show: false },
          value: (_plot, value) => value ?? '',
          ...(paths && { paths }),
          ...(draw === 'dashes' && { dash: [6, 4] }),
          ...(FILLS[draw] > 0 && { fill: colourOf(colour, FILLS[draw]) }),
        };
      }),
    ],
  };
}
