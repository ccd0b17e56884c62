import * as z from 'zod/mini';
import { quantityOr, recordOf } from '../schema.ts';
import { BOUNDS } from '../settings/settings.ts';
import { amountOfQuantity } from './quantity.ts';

/**
 * Amounts of resources by name. `cpu` is in thousandths of a core, `memory` and `disk` are in MiB; users can add other
 * names (`gpu-milli/0`). All amounts are non-negative safe integers. A resource that is not named is zero.
 */
export type Resources = Readonly<Record<string, number>>;

/**
 * The number of tasks is counted like a resource of which every task takes one, so that a condition of the database can
 * guard it. Users cannot use this name.
 */
export const TASKS_RESOURCE = 'max-tasks';

/** Capacity in tasks of a node that sets no `maxTasks`. */
export const UNLIMITED_TASKS = 1_000_000_000;

const NAME_PATTERN = new RegExp(
  `^(?!${TASKS_RESOURCE}$)[A-Za-z0-9][A-Za-z0-9._/-]{0,${BOUNDS.resourceNameLength - 1}}$`,
);
const NAME_EXPECTED = `1 to ${BOUNDS.resourceNameLength} letters, digits and . _ / - only, beginning with a letter or a digit, and not "${TASKS_RESOURCE}"`;

const resourceName = z.string().check(z.regex(NAME_PATTERN, { error: NAME_EXPECTED }));

/** True if users may call a resource `name`. */
export function isResourceName(name: string): boolean {
  return NAME_PATTERN.test(name);
}

const UNITS = 'cpu in thousandths of a core, memory and disk in MiB';

/**
 * A resource amount. For input such as `500m`, `2Gi` or 0.5, the error names the unit, so that nobody writes 2 for
 * `2Gi`.
 */
const amount = quantityOr(({ input, path }) => {
  const isFraction = typeof input === 'number' && input > 0 && !Number.isInteger(input);
  if (typeof input !== 'string' && !isFraction) return undefined;
  const [name, text] = [path?.at(-1), String(input).slice(0, 40)];
  const isCores = name === 'cpu' && /[m.]/.test(text);
  const isBytes = (name === 'memory' || name === 'disk') && /[kMGT]/.test(text);
  const meant = isCores || isBytes ? amountOfQuantity(text, isCores ? 'thousandths' : 'mebibytes') : undefined;
  return `a whole number without quotes or a unit (${UNITS}${meant ? `: write ${meant}` : ''})`;
});

/** `cpu` for `CPU`, and the same for memory and disk. Undefined for every other name, and for the right spelling. */
export function standardResourceOf(name: string): string | undefined {
  const lower = name.toLowerCase();
  return lower !== name && ['cpu', 'memory', 'disk'].includes(lower) ? lower : undefined;
}

/** Schema of amounts by name, at most `max` names. */
export function resourcesSchema(max: number) {
  return recordOf(resourceName, amount, max, 'a map from resource names to amounts, such as {"cpu": 500}');
}

/** The amount of `name` in `resources`: zero where it is not named. */
export function amountOf(resources: Resources, name: string): number {
  return Object.hasOwn(resources, name) ? (resources[name] ?? 0) : 0;
}

/**
 * Sorts resources in the order in which they are checked: cpu, memory, disk, the others by name, and the number of
 * tasks last.
 */
export function checkOrder(names: Iterable<string>): string[] {
  const rank = (name: string) =>
    name === 'cpu' ? 0 : name === 'memory' ? 1 : name === 'disk' ? 2 : name === TASKS_RESOURCE ? 4 : 3;
  return [...names].sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : a > b ? 1 : 0));
}
