import type { PoolName } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerTable } from '../../store/scheduler-table.ts';
import type { Connection } from '../connection.ts';
import { reading } from '../stored/definitions.ts';

/** Sends requests about the records of volumes, with retries. Throws NoSchedulerError if there is no Scheduler table. */
export function withVolumeTable<T>(
  connection: Connection,
  request: (db: Omit<SchedulerTable, 'templates'>) => Promise<T>,
): Promise<T> {
  return reading(connection, () => request({ dynamo: connection.dynamo, table: connection.schedulerTable() }));
}

/** The services of a pool that are not removed, each with its template. A template that is missing or damaged is undefined. */
export function readDefinedServices(
  connection: Connection,
  pool: PoolName,
): Promise<{ readonly definition: Definition; readonly template: Template | undefined }[]> {
  return reading(connection, async (items) => {
    const services = [];
    for (const definition of await items.readDefinitions(pool)) {
      if (!definition.removed)
        services.push({ definition, template: await items.readTemplate(pool, definition.template) });
    }
    return services;
  });
}
