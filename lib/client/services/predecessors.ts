import type { PoolName, ServiceId } from '../../ids.ts';
import type { Template } from '../../model/template.ts';
import type { Connection } from '../connection.ts';
import { readDefinition, reading } from '../stored/definitions.ts';
import type { ScheduledService } from './spec.ts';

/** Those of `leaving` that have a port or a named volume of one of `coming`, as the earlier self of a renamed service does. */
export async function predecessorsOf(
  connection: Connection,
  pool: string,
  coming: readonly ScheduledService[],
  leaving: Iterable<string>,
): Promise<string[]> {
  const needed = new Set(coming.flatMap(({ template }) => holdingsOf(template)));
  const found: string[] = [];
  for (const name of leaving) {
    const ref = { pool: pool as PoolName, serviceId: name as ServiceId };
    const hash = (await readDefinition(connection, ref))?.template;
    const template = hash && (await reading(connection, (items) => items.readTemplate(ref.pool, hash)));
    if (template && holdingsOf(template).some((holding) => needed.has(holding))) found.push(name);
  }
  return found;
}

function holdingsOf({ ports, mounts }: Template): string[] {
  return [
    ...ports.map(({ published, protocol }) => `port ${published}/${protocol}`),
    ...mounts.flatMap(({ type, source }) => (type === 'volume' && source ? `volume ${source}` : [])),
  ];
}
