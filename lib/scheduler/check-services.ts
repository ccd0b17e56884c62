import type { PoolName, ServiceId } from '../ids.ts';
import { taskCountOn } from './placement/demand.ts';
import type { SchedulerStore } from './ports.ts';
import type { Trouble } from './state/record.ts';
import { isAlarming } from './trouble.ts';

/**
 * The periodic check behind the alarm for services. Evaluations keep an item for each service that is in trouble, so the check
 * reads nothing of a healthy one.
 */

/** The maximum number of unhealthy services that one check verifies and reports for a pool. */
const MAX_REPORTED_SERVICES = 3;

/** Returns up to three of the pool's services that have been unhealthy long enough to fire the alarm. */
export async function checkServices(store: SchedulerStore, pool: PoolName, now: number): Promise<Trouble[]> {
  const [troubles, unheard] = await Promise.all([store.readTroubles(pool), readServicesOnSilentNodes(store, pool)]);
  // When a whole pool stops reporting, no node or task changes, so only this check triggers evaluations.
  const known = new Set(troubles.flatMap(({ serviceId, isUnheard }) => (isUnheard ? [serviceId] : [])));
  const changed = [...known, ...unheard].filter((serviceId) => known.has(serviceId) !== unheard.has(serviceId));
  await Promise.all(changed.map((serviceId) => store.send({ pool, serviceId, isUnheard: unheard.has(serviceId) })));
  const confirmed: Trouble[] = [];
  for (const { serviceId } of troubles.filter((trouble) => isAlarming(trouble, now))) {
    if (confirmed.length === MAX_REPORTED_SERVICES) break;
    // Verify against the service's record, because an older Berth leaves stale trouble items behind.
    const { definition, record } = await store.readService({ pool, serviceId });
    if (definition && record?.trouble) confirmed.push(record.trouble);
  }
  return confirmed;
}

async function readServicesOnSilentNodes(store: SchedulerStore, pool: PoolName): Promise<Set<ServiceId>> {
  const unheard = new Set(await store.readUnheard(pool));
  const definitions = unheard.size > 0 ? await store.readDefinitions(pool) : [];
  const snapshot = definitions.length > 0 ? await store.snapshot(pool) : undefined;
  const nodes = snapshot?.nodes.filter(({ nodeId }) => unheard.has(nodeId)) ?? [];
  const ids = definitions.flatMap(({ serviceId, removed }) => (removed ? [] : [serviceId]));
  return new Set(ids.filter((serviceId) => nodes.some((node) => taskCountOn(node, serviceId) > 0)));
}
