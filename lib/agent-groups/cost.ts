import { AGENT_GROUP_LABELS } from '../model/agent-group.ts';
import { amountOf } from '../model/resources.ts';
import type { SeenGroup } from './group.ts';

/**
 * Returns a sort key for the likely price of a group's machines, since Berth knows no prices: GPUs first, then On-Demand or
 * Spot, then CPU and memory.
 */
function costOf({ stored }: SeenGroup): number[] {
  const { capacity, labels } = stored.declared.machine;
  const sizes = ['cpu', 'memory'].map((name) => amountOf(capacity, name));
  return [amountOf(capacity, 'gpu'), Number(labels[AGENT_GROUP_LABELS.spot] !== 'true'), ...sizes];
}

function differences(a: SeenGroup, b: SeenGroup): number[] {
  const theirs = costOf(b);
  return costOf(a).map((cost, at) => cost - (theirs[at] ?? 0));
}

/** Sorts groups so that the one with the cheapest machines comes first. */
export function byCost(a: SeenGroup, b: SeenGroup): number {
  return differences(a, b).find((one) => one !== 0) ?? 0;
}

/** True if a machine of `a` is clearly cheaper than one of `b`, so that it is worth launching as a replacement. */
export function isSmaller(a: SeenGroup, b: SeenGroup): boolean {
  const [gpus = 0, market = 0, ...sizes] = differences(a, b);
  return gpus < 0 || ([gpus, market, ...sizes].every((one) => one <= 0) && sizes.some((one) => one < 0));
}
