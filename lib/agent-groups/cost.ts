import { AGENT_GROUP_LABELS } from '../model/agent-group.ts';
import { amountOf } from '../model/resources.ts';
import type { ObservedAgentGroup } from './group.ts';

/**
 * Returns a sort key for the likely price of a group's machines, since Berth knows no prices: GPUs first, then On-Demand or
 * Spot, then CPU and memory.
 */
function costOf({ stored }: ObservedAgentGroup): number[] {
  const { capacity, labels } = stored.declared.machine;
  const sizes = ['cpu', 'memory'].map((name) => amountOf(capacity, name));
  return [amountOf(capacity, 'gpu'), Number(labels[AGENT_GROUP_LABELS.spot] !== 'true'), ...sizes];
}

function costDifferences(a: ObservedAgentGroup, b: ObservedAgentGroup): number[] {
  const theirs = costOf(b);
  return costOf(a).map((cost, at) => cost - (theirs[at] ?? 0));
}

/** Sorts groups so that the one with the cheapest machines comes first. */
export function byCost(a: ObservedAgentGroup, b: ObservedAgentGroup): number {
  return costDifferences(a, b).find((difference) => difference !== 0) ?? 0;
}

/** True if a machine of `a` is clearly cheaper than one of `b`, so that it is worth launching as a replacement. */
export function isClearlyCheaper(a: ObservedAgentGroup, b: ObservedAgentGroup): boolean {
  const [gpus = 0, market = 0, ...sizes] = costDifferences(a, b);
  return (
    gpus < 0 ||
    ([gpus, market, ...sizes].every((difference) => difference <= 0) && sizes.some((difference) => difference < 0))
  );
}
