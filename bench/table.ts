import { table } from '../lib/cli/frame/table.ts';
import { type Figure, type FigureStatus, figureStatusOf } from './figure.ts';

const STATUS_TEXTS: Readonly<Record<FigureStatus, string>> = {
  unbounded: '',
  held: 'held',
  slow: 'slower here',
  broken: 'BROKEN',
};

/** A table of the figures with their bounds. */
export function benchTable(figures: readonly Figure[]): string {
  const hasAims = figures.some(({ aim }) => aim !== undefined);
  const rows = figures.map((figure) => {
    const { bench, what, value, unit, atMost, atLeast, aim } = figure;
    const measured = { number: `${shown(value)} ${unit}`.trimEnd() };
    const bounds = [atMost, atLeast, ...(hasAims ? [aim] : [])].map((bound) =>
      bound === undefined ? '' : { number: shown(bound) },
    );
    return [bench, what, measured, ...bounds, STATUS_TEXTS[figureStatusOf(figure)]];
  });
  return table(['bench', 'figure', 'measured', 'at most', 'at least', ...(hasAims ? ['aim'] : []), ''], rows, '');
}

/** Three significant digits; more would be noise. */
function shown(value: number): string {
  if (Number.isInteger(value)) return value.toLocaleString('en');
  return Number(value.toPrecision(3)).toLocaleString('en', { maximumFractionDigits: 6 });
}
