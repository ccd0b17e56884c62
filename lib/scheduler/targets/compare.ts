import type { OwnedGroup, Target } from '../../model/targets.ts';
import { isUncheckedState } from './admission.ts';
import type { SeenGroup, TargetId } from './ports.ts';

/** Decides which targets to register and deregister in one target group. It makes no calls. */

/** How long DescribeTargetHealth may take to reflect a registration or deregistration. */
const SETTLE_MS = 10_000;

/** Milliseconds until the groups are read again. */
const CHECK_MS = { changing: 5_000, troubled: 15_000, atRest: 60_000 } as const;

export interface Comparison {
  /** Berth's targets with their current states, without those that have finished draining. */
  readonly targets: readonly Target[];
  /** The entries of `targets` to register, and those to deregister. */
  readonly register: readonly Target[];
  readonly deregister: readonly Target[];
}

export function idOf(type: string, { nodeId, address, port }: Target): TargetId {
  return { id: type === 'instance' ? nodeId : address, port };
}

function textOf({ id, port }: TargetId): string {
  return `${id} ${port}`;
}

/** Compares a service's targets with what the target group reports. `others` are other services' targets in it. */
export function compareGroup(
  owned: readonly Target[],
  { type, targets: registered }: SeenGroup,
  others: readonly Target[],
  now: number,
): Comparison {
  const endpointOf = (target: Target): string => textOf(idOf(type, target));
  const seen = new Map(registered.map((one) => [textOf(one), one]));
  const staying = [...owned, ...others].filter(({ isLeaving }) => !isLeaving).sort((a, b) => a.runningAt - b.runningAt);
  const latest = new Map(staying.map((target) => [endpointOf(target), target.runningAt]));
  const [targets, register, deregister]: [Target[], Target[], Target[]] = [[], [], []];
  for (const stored of owned) {
    const { isLeaving, calledAt, runningAt } = stored;
    // Drop the entry without deregistering it, because a newer task now has the same address and port.
    if (isLeaving && (latest.get(endpointOf(stored)) ?? -1) >= runningAt) continue;
    const isSettled = calledAt !== undefined && now >= calledAt + SETTLE_MS;
    const health = seen.get(endpointOf(stored));
    if (isSettled && isLeaving && !health) continue;
    const isRegistered = health !== undefined && !health.state.endsWith('draining');
    const isDrifted = isSettled && (isLeaving ? isRegistered : !isRegistered);
    const { state, reason } = health ?? (stored.state === 'refused' ? stored : UNREGISTERED);
    const isLeftOut = (isUncheckedState(state) && !health?.isUnchecked) || undefined;
    const target = isSettled ? { ...stored, state, reason, isLeftOut } : stored;
    targets.push(target);
    if (calledAt === undefined || isDrifted) (isLeaving ? deregister : register).push(target);
  }
  return { targets, register, deregister };
}

const UNREGISTERED = { state: 'unregistered', reason: undefined } as const;

/** True if a target has yet to be registered or deregistered, in a target group without a known problem. */
export function hasPendingRegistrationChange(groups: readonly OwnedGroup[]): boolean {
  return groups.some(({ problem, targets }) => !problem && targets.some(({ calledAt }) => calledAt === undefined));
}

/** Returns the polling interval for target health, for which AWS sends no events. */
export function checkPauseMs(groups: readonly OwnedGroup[]): number {
  const pauses = groups.flatMap(({ problem, targets }) => {
    if (problem) return problem.kind === 'failed' ? CHECK_MS.troubled : CHECK_MS.atRest;
    return targets.map(({ isLeaving, state, isLeftOut }) => {
      if (isLeaving || state === 'unregistered' || state === 'initial') return CHECK_MS.changing;
      return state === 'unhealthy' || isLeftOut ? CHECK_MS.troubled : CHECK_MS.atRest;
    });
  });
  return Math.min(CHECK_MS.atRest, ...pauses);
}
