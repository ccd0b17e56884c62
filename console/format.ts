import type { TaskSummary } from '../lib/client/index.ts';

/** Words and numbers as the page shows them. */

export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;

export function number(value: number): string {
  return value.toLocaleString('en', { maximumFractionDigits: 1 });
}

/** Rounds as `berth scaler usage` does. `number` would make 12.9 of 12.85. */
export function roundedHours(value: number): number {
  return Number(value.toFixed(1));
}

export function hours(value: number): string {
  return roundedHours(value).toLocaleString('en', { minimumFractionDigits: 1 });
}

export function counted(count: number, noun: string): string {
  return `${number(count)} ${noun}${count === 1 ? '' : 's'}`;
}

/** `40 s`, `12 min`, `3 h`, `2 d`. */
export function duration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} d`;
}

const CLOCK = new Intl.DateTimeFormat('en-GB', {
  ...{ weekday: 'short', day: 'numeric', month: 'short' },
  ...{ hour: '2-digit', minute: '2-digit', second: '2-digit' },
});

/** In the browser's time zone. */
export function clock(at: number): string {
  return CLOCK.format(at);
}

/** The same with the name of that zone. If the zone of a schedule has another time then, that follows. */
export function clockWithZone(at: number, timeZone?: string): string {
  const timeIn = (zone: string | undefined): string =>
    new Date(at).toLocaleString('en-GB', { weekday: 'short', hour: '2-digit', minute: '2-digit', timeZone: zone });
  const other = timeIn(timeZone) === timeIn(undefined) ? '' : ` (${timeIn(timeZone)} ${timeZone})`;
  return `${clock(at)} ${CLOCK.resolvedOptions().timeZone}${other}`;
}

/** A sentence of Berth with its times in the browser's time zone, like all other times on the page. */
export function inLocalTime(text: string): string {
  return text.replace(/\b\d{4}-\d\d-\d\dT[\d:.]{8,12}Z/g, (time) =>
    Date.parse(time) ? clock(Date.parse(time)) : time,
  );
}

/** A name, or a sentence, without the domain that EC2 gives every machine of a region. */
export function nodeName(name: string): string {
  return name.replace(/\.(ec2|[\w-]+\.compute)\.internal\b/g, '');
}

export function resourceName(resource: string): string {
  return resource === 'cpu' ? 'CPU' : resource === 'memory' ? 'Memory' : resource === 'disk' ? 'Disk' : resource;
}

/** An amount with its unit, rounded unless that would hide what is left: `0.5 of 8 cores`, `64 MiB of 16 GiB`. */
export function amount(resource: string, value: number, of?: number): string {
  const [part, whole] = [measured(resource, value, false), measured(resource, of ?? value, false)];
  const looksFull = of !== undefined && value !== of && part.join() === whole.join();
  return looksFull ? exactAmount(resource, value, of) : amountText(part, of === undefined ? undefined : whole);
}

/** The same without rounding: `3.995 of 4 cores`, `1,025 MiB of 16 GiB`. */
export function exactAmount(resource: string, value: number, of?: number): string {
  return amountText(measured(resource, value, true), of === undefined ? undefined : measured(resource, of, true));
}

type Measured = readonly [number: string, unit: string];

const BYTE_UNITS = [
  [2 ** 20, ' TiB'],
  [1024, ' GiB'],
] as const;
const EXACT = new Intl.NumberFormat('en', { maximumFractionDigits: 6 });
const ROUNDED = new Intl.NumberFormat('en', {
  ...{ maximumSignificantDigits: 3, maximumFractionDigits: 0 },
  roundingPriority: 'morePrecision',
});

function measured(resource: string, value: number, isExact: boolean): Measured {
  const { format } = isExact ? EXACT : ROUNDED;
  if (resource === 'cpu') return [format(value / 1000), ' cores'];
  if (resource !== 'memory' && resource !== 'disk') return [format(value), ''];
  const fits = ([size]: readonly [number, string]): boolean => value >= size && (!isExact || value % (size / 4) === 0);
  const [size, unit] = BYTE_UNITS.find(fits) ?? [1, ' MiB'];
  return [format(value / size), unit];
}

function amountText([part, unit]: Measured, whole: Measured | undefined): string {
  const text =
    whole === undefined ? part + unit : `${part}${unit === whole[1] || part === '0' ? '' : unit} of ${whole.join('')}`;
  return text.replace(/(^| )1 cores$/, '$11 core');
}

/** A share in percent. Only what is empty has 0, and only what is full has 100. */
export function percent(share: number): number {
  const rounded = Math.round(100 * share);
  if (rounded === 0) return share > 0 ? 1 : 0;
  return rounded === 100 ? 100 + Math.sign(share - 1) : rounded;
}

/** The state of a task. One that a plan has stopped keeps its state until its agent reports the end. */
export function taskState({ state, desiredState, endedAt }: TaskSummary): string {
  return endedAt === undefined && ['shutdown', 'remove'].includes(desiredState) ? `${state}, told to stop` : state;
}

/** All that a task reserves, for a list. The units of CPU and memory, which come first, say what they are. */
export function amountsOf({ resources }: Pick<TaskSummary, 'resources'>): string[] {
  const first = ['cpu', 'memory'];
  return [...new Set([...first, ...Object.keys(resources).sort(byName)])].flatMap((name) => {
    const text = resources[name] && exactAmount(name, resources[name]);
    return !text ? [] : first.includes(name) ? text : `${resourceName(name)} ${text}`;
  });
}

/** The amounts that a task asks for, with a note if its node no longer holds them. A task's end releases them too. */
export function reservationsText({ released, endedAt }: TaskSummary, amounts: readonly string[]): string {
  const isReleased = released || endedAt !== undefined;
  return (isReleased && amounts.length > 0 ? [...amounts, 'released'] : amounts).join(', ');
}

/** True if each word of `search` is in one of `texts`, in any case. */
export function matches(search: string | undefined, ...texts: readonly (string | undefined)[]): boolean {
  const all = texts.join('\n').toLowerCase();
  return (search ?? '')
    .toLowerCase()
    .split(/\s+/)
    .every((word) => all.includes(word));
}

/** Orders `n2` before `n10`. */
export const byName: (a: string, b: string) => number = new Intl.Collator('en', { numeric: true }).compare;

/** The target of a node group. A NodePool of Karpenter has no size, and is only awake or asleep. */
export function describeTarget(target: number, provider: string | undefined, maxReplicas = target): string {
  if (provider === 'karpenter') return target > 0 ? 'awake' : 'asleep';
  return maxReplicas > target ? `${target} to ${maxReplicas}` : String(target);
}
