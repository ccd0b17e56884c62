import { countedNoun } from '../../text.ts';
import { isShared } from '../gameservernode/shared-spec.ts';
import type { TickPlan } from '../plan/plan.ts';
import type { Action, Finding } from '../state/actions.ts';
import type { PoolMemory } from '../state/memory.ts';
import type { PoolState } from '../state/observation.ts';
import { DISCOVERY_TAG } from '../state/shared-group.ts';
import type { Condition } from './status.ts';

interface SharingReport {
  readonly findings: readonly Finding[];
  readonly conditions: readonly Condition[];
  readonly closedForNight?: PoolMemory['closedForNight'];
}

const TAG_HAS_RETURNED: Finding = {
  reason: 'ChangedByOthers',
  message: `somebody else has restored the tag ${DISCOVERY_TAG} of the sleeping group, so Cluster Autoscaler can launch machines until Berth has removed it again. Look for an aws_autoscaling_group_tag in Terraform, or for CreateOrUpdateTags in CloudTrail`,
};

/** Reports whether Berth or Cluster Autoscaler controls the size of a shared group after this tick's `actions`. */
export function reportSharing(state: PoolState, plan: TickPlan, actions: readonly Action[]): SharingReport {
  const { spec, ledger, memory, now } = state;
  const discovery = state.group?.discovery;
  // A group that is no longer shared is still reported while it is paused, because its tag is restored only afterwards.
  const applies = isShared(spec) || (spec.paused && ledger.sharedGroup !== undefined);
  if (discovery === undefined || !applies) return { findings: [], conditions: [] };
  const did = (kind: 'group-opened' | 'group-closed'): boolean =>
    actions.some((action) => action.kind === kind && action.group === discovery.name);
  const isOpen = discovery.isOpen ? !did('group-closed') : did('group-opened');
  const conditions = [conditionOf(isOpen, plan)];
  if (plan.floor > 0 || spec.paused) return { findings: [], conditions };
  const wasClosed = ledger.sharedGroup?.name === discovery.name && ledger.sharedGroup.closedAt !== undefined;
  const since = wasClosed ? memory?.closedForNight : undefined;
  return {
    findings: since !== undefined && discovery.isOpen ? [TAG_HAS_RETURNED] : [],
    conditions,
    closedForNight: since ?? (isOpen ? undefined : now),
  };
}

function conditionOf(isOpen: boolean, { floor, idleReason }: TickPlan): Condition {
  const condition = (reason: string, message: string): Condition => ({
    type: 'Shared',
    status: 'True',
    reason,
    message,
  });
  const nodes = countedNoun(floor, 'node');
  if (isOpen) {
    const kept = floor > 0 && idleReason === undefined ? `, and Berth keeps at least ${nodes}` : '';
    return condition('SizedByAutoscaler', `Cluster Autoscaler sizes the group${kept}`);
  }
  if (idleReason === 'Paused')
    return condition(
      'SizedByNobody',
      'the group is paused, and stays closed to Cluster Autoscaler until you resume it',
    );
  const until = floor === 0 ? 'it wakes' : `it has been raised to ${nodes} and opened`;
  return condition('SizedByBerth', `Berth sizes the group, which is closed to Cluster Autoscaler until ${until}`);
}
