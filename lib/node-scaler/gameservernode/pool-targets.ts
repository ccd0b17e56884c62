import type { GameServerNodeSpec } from './spec.ts';

/** The NodePool of Karpenter that a spec names, even if the spec is invalid. Undefined for every other provider. */
export function nodePoolOf(spec: unknown): string | undefined {
  const { provider, config } = (spec ?? {}) as { provider?: unknown; config?: { nodepool?: unknown } | null };
  const isPool = typeof provider === 'string' && provider.toLowerCase() === 'karpenter';
  return isPool && typeof config?.nodepool === 'string' ? config.nodepool : undefined;
}

/**
 * Caps every size of a Karpenter spec at 1, so that its target changes only when the NodePool is switched on or off.
 */
export function withKarpenterTargets(spec: GameServerNodeSpec): GameServerNodeSpec {
  if (spec.provider !== 'karpenter') return spec;
  const capped = <T extends { readonly replicas: number }>(one: T): T => ({
    ...one,
    replicas: Math.min(1, one.replicas),
  });
  return { ...capped(spec), schedules: spec.schedules.map(capped), overrides: spec.overrides.map(capped) };
}
