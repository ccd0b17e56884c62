import { ulid } from 'ulid';
import { putEvents } from '../../functions/event-bus.ts';
import { schedulerStores } from '../../functions/scheduler/store.ts';
import type { NodeId, PoolName, ServiceId } from '../../lib/ids.ts';
import type { Definition } from '../../lib/model/definition.ts';
import { readPoolNames } from '../../lib/store/pool-names.ts';
import type { BerthBed } from '../beds/berth.ts';
import type { RequestLog } from './request-log.ts';

/** Sends every kind of request that the store of the scheduler sends. */
export async function scheduler(bed: BerthBed, log: RequestLog): Promise<void> {
  const ref = { pool: 'scheduled' as PoolName, serviceId: 'web' as ServiceId };
  const { pool, serviceId } = ref;
  await bed.berth.registerPool({ pool, shards: 1 });
  await bed.berth.registerNode({ pool, nodeId: 'n1', capacity: {} });
  await bed.berth.apply(pool, [{ serviceId, template: { image: 'web' } }]);
  const store = schedulerStores({
    ...bed.connection,
    dynamo: log.recorded('dynamodb', bed.connection.dynamo),
    sqs: log.recorded('sqs', bed.connection.sqs),
    shards: new Map(),
  })();
  const definition = (await store.readService(ref)).definition as Definition;
  await store.readTemplate(pool, definition.template);
  await store.readImageVolumes(pool, definition.template);
  await store.readDefinitions(pool);
  await store.readNotices(pool);
  await store.readTroubles(pool);
  await readPoolNames(
    log.recorded('dynamodb', bed.connection.dynamo),
    bed.connection.tables.pools,
    new AbortController().signal,
  );
  await putEvents(log.answering('events'), 'Berth', [
    { type: 'Rollout Paused', detail: { appliedAt: '2027-01-01T00:00:00Z' } },
  ]);
  await store.readUnheard(pool);
  for (const volume of await store.readVolumes(pool, ['data'])) await store.writeVolume(pool, volume);
  await store.readAllVolumes(pool, () => undefined);
  await store.snapshot(pool);
  const plan = { planId: ulid(), pool, placements: [{ taskId: 't', serviceId, slot: 1, nodeId: 'n1' }] };
  await store.submit(plan, 500);
  await bed.applyWaiting();
  await store.submit(plan, 60_000);
  await store.snapshot(pool);
  await store.readSlots(pool, ['web#1']);
  await store.readTasksOfNode(pool, 'n1' as NodeId);
  await store.readListedTasks(pool, ['n1' as NodeId]);
  await store.writeRecord(ref, { version: 1 } as never, undefined, { blocked: null, notice: null, name: null });
  await store.stampNames(pool, 'stamp');
  await store.writeTargets(ref, { serviceId, version: 1, checkAt: 0, groups: [] }, undefined);
  await store.readPoolTargets(pool);
  await store.writeTargets(ref, undefined, (await store.readTargets(ref))?.version);
  await store.deleteService(definition);
  await store.send({ pool });
  await store.send({ pool }, 1);
}
