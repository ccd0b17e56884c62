/** Something that was measured. */
export interface Measure {
  readonly what: string;
  readonly value: number;
  readonly unit: string;
  /** The bound that the value must keep; undefined: it has none. */
  readonly atMost?: number | undefined;
  readonly atLeast?: number | undefined;
  /** The value that is worth tuning for. Missing it is no fault. */
  readonly aim?: number | undefined;
  /**
   * `count`: the value is the same on every machine, or a ratio of runs that took turns, so a broken bound is a fault. `clock`: the value depends on the machine and
   * on its load, so a missed bound is only reported.
   */
  readonly kind: 'count' | 'clock';
}

/** A measure with the name of its bench. */
export interface Figure extends Measure {
  readonly bench: string;
}

type Rest = Partial<Pick<Measure, 'unit' | 'atMost' | 'atLeast'>>;

export function count(what: string, value: number, { unit = '', atMost, atLeast }: Rest = {}): Measure {
  return { what, value, unit, atMost, atLeast, kind: 'count' };
}

export function clock(what: string, value: number, { unit = '', atMost, atLeast }: Rest = {}): Measure {
  return { what, value, unit, atMost, atLeast, kind: 'clock' };
}

/** `broken`: past a bound that every machine can keep. `slow`: past a bound that a busy machine may miss. */
export type FigureStatus = 'unbounded' | 'held' | 'slow' | 'broken';

export function figureStatusOf({ value, atMost, atLeast, kind }: Measure): FigureStatus {
  if (atMost === undefined && atLeast === undefined) return 'unbounded';
  // A value that could not be measured is NaN, and keeps no bound.
  if (value <= (atMost ?? value) && value >= (atLeast ?? value)) return 'held';
  return kind === 'clock' ? 'slow' : 'broken';
}

/** The median; NaN without values. */
export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const [below, above] = sorted.length % 2 === 1 ? [middle, middle] : [middle - 1, middle];
  return ((sorted[below] ?? Number.NaN) + (sorted[above] ?? Number.NaN)) / 2;
}
