import { InvalidArgumentError } from 'commander';
import type { PoolHours, Savings } from '../../client/answers/groups/timetable-savings.ts';

const hours = (value: number): string => value.toLocaleString('en-US', { maximumFractionDigits: 1 });
export const amount = (value: number): string => value.toLocaleString('en-US', { minimumFractionDigits: 2 });

/** `600 machine hours, beside 1,680 for a node group fixed at 10: 64 % less`, and a line about the money. */
export function savingsLines({ machineHours, peak, machineHoursAtPeak, money }: Savings, mayGrow = false): string[] {
  const upTo = mayGrow ? 'up to ' : '';
  const less = Math.round(100 * (1 - machineHours / machineHoursAtPeak));
  const beside = `, compared with ${hours(machineHoursAtPeak)} for a node group fixed at ${peak}: ${upTo}${less} % less`;
  const isFixed = machineHours === machineHoursAtPeak;
  const lines = [`${hours(machineHours)} machine hours${isFixed ? '' : `${beside}, not counting drain time`}`];
  if (money === undefined) return lines;
  const saved = isFixed ? '' : ` instead of ${amount(money.costAtPeak)}, which saves ${upTo}${amount(money.saved)}`;
  return [...lines, `in the period shown they cost ${amount(money.cost)}${saved}`];
}

/** The savings of a NodePool, which have no price, because Karpenter chooses its machines. */
export function poolHoursLines({ awake, asleep }: PoolHours): string[] {
  if (asleep === 0) return [];
  const share = Math.round((100 * asleep) / (awake + asleep));
  return [`asleep for ${hours(asleep)} of ${hours(awake + asleep)} hours (${share} %), not counting drain time`];
}

/** Parses `--price`. A comma is rejected, since `1,250` has two readings. */
export function priceOption(value: string): number {
  const [, amount] = /^[$€£]?(\d{1,9}(?:\.\d{1,9})?|\.\d{1,9})$/.exec(value) ?? [];
  if (Number(amount) > 0) return Number(amount);
  throw new InvalidArgumentError(
    'Expected the hourly price of one machine: a number above 0 with a decimal point, such as 0.192.',
  );
}
