import { isoTime } from '../../time.ts';
import { mayBegin, type TickContext, tryCall } from '../context/tick-context.ts';
import { isCloudProvider, nodegroupsOf } from '../gameservernode/config.ts';
import { hasLasted } from '../state/annotations.ts';
import type { Ledger, PoolState } from '../state/observation.ts';

/** Facts that only EKS knows about a node group. They are only reported, so a failure to read them stops nothing. */

/**
 * The warnings about settings of the node group. A tick without actions does not ask EKS, unless `ask` is true, and
 * keeps the last ones.
 */
export async function nodegroupWarningsOf(
  context: TickContext,
  { group, spec }: PoolState,
  ask: boolean,
): Promise<readonly string[]> {
  if (spec.provider !== 'eks') return [];
  if (group?.nodegroupWarnings !== undefined) return group.nodegroupWarnings;
  const answer = ask && mayBegin(context, 'read') ? await tryCall(() => context.provider.inspect()) : undefined;
  return (answer?.ok && answer.value?.nodegroupWarnings) || (context.ledger.nodegroupWarnings ?? []);
}

/**
 * Reports ProviderFrozen once the update that keeps the node group from growing has lasted `updateWarningSeconds`. If
 * EKS does not name the update, the time counts from the first tick that waited for it. Returns the note for the
 * ledger.
 */
export async function reportUpdate(
  context: TickContext,
  { spec, now }: PoolState,
): Promise<NonNullable<Ledger['frozenGroups']>> {
  const answer = await tryCall(async () => context.provider.currentUpdate?.());
  const update = answer.ok ? answer.value : undefined;
  const since = update?.since ?? context.ledger.frozenGroups?.[0]?.since ?? now;
  const group = update?.nodegroup ?? nodegroupsOf(spec.config).join(' or ');
  const isOverdue = hasLasted(since, spec.updateWarningSeconds, now);
  if (isOverdue && isCloudProvider(spec.provider)) {
    const message = `the node group needs to grow, and has been waiting since ${isoTime(since)}: ${context.group?.frozenBecause}`;
    context.findings.push({ reason: 'ProviderFrozen', message });
  } else if (isOverdue) {
    const unknown = answer.ok ? 'EKS reports no update' : `the update cannot be read: ${answer.error.message}`;
    const detail =
      update === undefined ? unknown : `update ${update.id}, ${update.errors.join(', ') || 'no error so far'}`;
    const message = `more nodes are needed, but EKS has been updating node group ${group} since ${isoTime(since)} (${detail}): set spec.growDuringUpdate to order machines anyway`;
    context.findings.push({ reason: 'ProviderFrozen', message });
  }
  return [{ group, since }];
}
