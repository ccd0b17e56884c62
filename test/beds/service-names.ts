import { randomUUID } from 'node:crypto';
import type { Connection } from '../../lib/client/connection.ts';
import { poolName } from '../../lib/ids.ts';
import { type ServiceName, serviceNameSchema } from '../../lib/model/service-names.ts';
import { recordSchema } from '../../lib/scheduler/record.ts';
import { schedulerItems } from '../../lib/store/scheduler-table.ts';

/** Stores the name of the service `db` of a stack, as the scheduler does. */
export async function storeName(
  connection: Connection,
  inPool: string,
  stack: string,
  addresses: readonly string[],
  more: Partial<ServiceName> = {},
): Promise<ServiceName> {
  const items = schedulerItems({ dynamo: connection.dynamo, table: connection.schedulerTable(), templates: new Map() });
  const networks = [{ name: `${stack}_default`, aliases: ['db'] }];
  const name = serviceNameSchema.parse({ serviceId: `${stack}_db`, stack, networks, addresses, ...more });
  const ref = { pool: poolName.parse(inPool), serviceId: name.serviceId };
  const before = (await items.readService(ref)).record?.version;
  await items.writeRecord(ref, recordSchema.parse({ version: (before ?? 0) + 1 }), before, { name });
  await items.stampNames(ref.pool, randomUUID());
  return name;
}
