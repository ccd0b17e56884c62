import { onTestFinished } from 'vitest';
import type { ScalingGroup } from '../../sim/eks/scaling-group.ts';
import { NightBed } from './bed.ts';
import { MADE_UP } from './cases/apps.ts';
import { COREDNS, type Group, group, HOURS, type Night } from './night.ts';
import { WAKES } from './play.ts';

/** A group with `floor` to ten nodes by day, and none at night. */
export function ranged(floor: number, schedule: object = {}): Group {
  const schedules = [{ ...HOURS, replicas: floor, maxReplicas: 10, ...schedule }];
  return group(floor, 0, { schedules, loadBalancerSeconds: 0 });
}

/** A cluster at 18:59, for tests of its next morning. Its objects have the same age, so the first name counts as the oldest. */
export async function startBeforeMorning({ apps, ...night }: Omit<Night, 'name' | 'source'>) {
  // Its budget would add ten minutes to the evening.
  const dns = { ...COREDNS, minAvailable: undefined };
  const bed = await NightBed.start({ name: 'morning', source: MADE_UP, apps: [dns, ...apps], ...night });
  onTestFinished(() => bed.world.close());
  const problems = new Set<string>();
  async function play(from: number, to: number): Promise<void> {
    for (let minute = from; minute <= to; minute++) {
      bed.advanceTo(minute);
      for (const { name, status } of await bed.tick())
        for (const reason of status.degraded ?? []) problems.add(`${name}: ${reason}`);
      bed.advanceTo(minute + 0.5);
    }
  }
  return {
    bed,
    problems,
    play,
    cloud: (name: string) => bed.cluster.nodegroups.get(name)?.group as ScalingGroup,
    available: (name: string) => bed.workloads.available(bed.workloads.named(name)),
    /** Plays the evening, and the last tick before the groups wake. */
    async sleep(): Promise<void> {
      await play(0, 11);
      await play(WAKES - 1, WAKES - 1);
      problems.clear();
    },
  };
}
