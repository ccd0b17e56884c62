import type { PoolName } from '../../ids.ts';
import type { ServiceStatus } from '../../model/service-status.ts';
import { readUnfinishedReleases } from '../answers/checks/stack-checks.ts';
import { byName } from '../answers/deployment.ts';
import type { Scheduled } from '../services/apply.ts';
import { serviceStatuses } from '../services/status.ts';
import { readStacks } from '../stored/stacks.ts';

export interface StackSummary {
  readonly pool: string;
  readonly stack: string;
  readonly services: readonly Pick<ServiceStatus, 'serviceId' | 'condition' | 'running' | 'desired'>[];
  /** The services that its last release left out because it failed or was interrupted. */
  readonly notApplied: readonly string[];
}

export async function listStacks(client: Scheduled, pool: PoolName): Promise<StackSummary[]> {
  const stacks: ReadonlyMap<string, string[]> = await readStacks(client.connection, pool);
  const [statuses, unfinished] = await Promise.all([
    serviceStatuses(client, pool, [...stacks.values()].flat()),
    readUnfinishedReleases(client.connection, pool),
  ]);
  return [...stacks]
    .sort(([a], [b]) => byName(a, b))
    .map(([stack, own]) => ({
      pool,
      stack,
      services: statuses
        .filter(({ serviceId }) => own.includes(serviceId))
        .map(({ serviceId, condition, running, desired }) => ({ serviceId, condition, running, desired })),
      notApplied: unfinished.find((one) => one.stack === stack)?.notApplied ?? [],
    }))
    .filter(({ services }) => services.length > 0);
}
