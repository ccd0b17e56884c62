import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import type { TickPlan } from '../plan/plan.ts';
import type { Action, Finding } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import { nodesOf } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';

const REPLACING: Finding = {
  reason: 'NodesNotJoining',
  message: 'Berth has terminated machines that never joined the cluster, and their replacements have not joined yet',
};

/**
 * Goes on reporting machines that never joined until their replacements have joined, or are late themselves. While the
 * cause lasts, the alarm would otherwise clear after each replacement.
 */
export function reportReplacedMachines(
  { spec, memory, now }: PoolState,
  { pool, effectiveTarget, planned, findings, notes }: TickPlan,
  actions: readonly Action[],
): { readonly findings: readonly Finding[]; readonly replacedAt?: EpochMs } {
  const unjoined = new Set(notes.unjoined?.map(({ instance }) => instance));
  if (actions.some((one) => one.kind === 'machine-ended' && unjoined.has(one.instance ?? '')))
    return { findings: [], replacedAt: now };

  const replacedAt = memory?.unjoinedReplacedAt;
  const isGrowing = pool.pending > 0 || planned.some(({ kind }) => kind === 'increase');
  const lacksNodes = isGrowing || nodesOf(pool, 'active').length < effectiveTarget.replicas;
  const isOver = spec.paused || !lacksNodes || hasLasted(replacedAt, SCALER.relaunchSeconds + spec.joinSeconds, now);
  if (replacedAt === undefined || isOver) return { findings: [] };
  const isReported = findings.some(({ reason }) => reason === 'NodesNotJoining');
  return { findings: isReported ? [] : [REPLACING], replacedAt };
}
