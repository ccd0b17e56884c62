import type { EpochMs } from '../../time.ts';
import type { CronTimes } from '../gameservernode/cron-times.ts';
import { asksForNoNode, GroupHours } from '../gameservernode/group-hours.ts';
import { rememberedTimes } from '../gameservernode/remembered-times.ts';
import { maxReplicasAt } from '../gameservernode/target.ts';
import { type CheckedGroup, targetChangeTimes } from './coming-drains.ts';

/** True if `other` can grow while `home` is awake, at some time of the coming week, and would then change the hours of its pods. */
export type HasOtherHours = (home: CheckedGroup, other: CheckedGroup) => boolean;

/** Overrides are ignored, because they pass. Groups often share their schedules, so each pair of those is compared once. */
export function hoursComparer(cronTimes: CronTimes): HasOtherHours {
  const times = rememberedTimes(cronTimes);
  const results = new Map<string, boolean>();
  const withoutOverrides = (group: CheckedGroup): CheckedGroup => ({
    ...group,
    spec: { ...group.spec, overrides: [] },
  });
  return (home, other) => {
    const key = JSON.stringify(
      [home, other].map(({ spec }) => [spec.replicas, spec.maxReplicas, spec.buffer, spec.schedules]),
    );
    const result = results.get(key) ?? hoursDiffer(withoutOverrides(home), withoutOverrides(other), times);
    results.set(key, result);
    return result;
  };
}

function hoursDiffer(home: CheckedGroup, other: CheckedGroup, times: CronTimes): boolean {
  const differAt = (at: EpochMs): boolean =>
    maxReplicasAt(other.spec, at, times) !== undefined &&
    !asksForNoNode(home, at, times) &&
    !new GroupHours(at, times).keepsHoursOf(home.spec, other.spec);
  return [home, other].some((one) => targetChangeTimes(one, home.now, times).some(differAt));
}
