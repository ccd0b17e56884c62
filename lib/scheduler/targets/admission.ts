import { MAX_TARGETS, nameOfGroup, type OwnedGroup, type Target } from '../../model/targets.ts';
import type { Template } from '../../model/template.ts';

/** Whether the target groups of a task send it traffic. */

/** True for the states of a target that gets no health checks. */
export function isUncheckedState(state: string): boolean {
  return state === 'unused' || state === 'unavailable';
}

/** True if the target is healthy, or can never be, because its group has no load balancer or no health checks. */
function isAccepted({ isLeaving, state, isLeftOut }: Target): boolean {
  return !isLeaving && (state === 'healthy' || (isUncheckedState(state) && !isLeftOut));
}

export interface TargetProblem {
  /** `pending` resolves by itself, `trouble` may, and `lasting` needs an operator. */
  readonly kind: 'pending' | 'trouble' | 'lasting';
  /** The problem, worded to follow "Its task". */
  readonly cause: string;
}

/** Why a running task does not get traffic from all target groups of its template. Undefined if it does. */
export function findTargetProblem(
  groups: readonly OwnedGroup[],
  taskId: string,
  template: Template | undefined,
): TargetProblem | undefined {
  const problems = (template?.targetGroups ?? []).flatMap(({ arn }) => findProblemInGroup(groups, arn, taskId) ?? []);
  const worst = (kind: TargetProblem['kind']) => problems.find((one) => one.kind === kind);
  return worst('lasting') ?? worst('trouble') ?? problems[0];
}

export function findProblemInGroup(
  groups: readonly OwnedGroup[],
  arn: string,
  taskId: string,
): TargetProblem | undefined {
  const { problem, targets = [] } = groups.find((group) => group.arn === arn) ?? {};
  const target = targets.find((one) => one.taskId === taskId && !one.isLeaving);
  const group = `target group ${nameOfGroup(arn)}`;
  const cannotRegister = (kind: TargetProblem['kind'], why: string): TargetProblem => ({
    kind,
    cause: `cannot be registered in ${group}: ${why}`,
  });
  if (problem && problem.kind !== 'failed') return cannotRegister('lasting', problem.message);
  if (target && isAccepted(target)) return undefined;
  if (problem) return { kind: 'trouble', cause: `is not known to be healthy in ${group}: ${problem.message}` };
  if (target?.state === 'refused') return cannotRegister('trouble', target.reason ?? 'it was refused');
  if (!target && groups.flatMap((one) => one.targets).filter((one) => !one.isLeaving).length >= MAX_TARGETS) {
    return cannotRegister('trouble', `a service can have at most ${MAX_TARGETS} targets`);
  }
  const { state = 'unregistered', reason } = target ?? {};
  const kind = state === 'unhealthy' || isUncheckedState(state) ? 'trouble' : 'pending';
  return { kind, cause: `is ${state} in ${group}${reason ? `: ${reason}` : ''}` };
}

export const NOT_ALLOWED =
  'the deployment does not allow that group; add its ARN to the setting targetGroups or call allowTargetGroup, and deploy';
