import type { ServiceRef } from '../../model/task.ts';
import type { Connection } from '../connection.ts';
import { passOver } from '../passed-over.ts';
import { removeService } from '../retention/services.ts';
import { readDefinitionIfAllowed, writeDefinition } from '../stored/definitions.ts';
import { readDefinedServices } from '../volumes/stored.ts';
import { remainingColocations } from './colocation.ts';

/** Removes one service outside of an `apply`, which would have given the rest of its group new colocations itself. */
export async function removeAndLeaveGroup(connection: Connection, ref: ServiceRef): Promise<string> {
  const { definition } = await readDefinitionIfAllowed(connection, ref);
  const sweepId = await removeService(connection, ref);
  if (definition?.colocation)
    await leaveGroup(connection, ref).catch(
      passOver(connection, 'its group still needs room for it, until the next apply'),
    );
  return sweepId;
}

/**
 * Takes a removed service out of the colocations of its group. Otherwise the others would wait for a node that also has
 * room for it when they next move. A write that loses against an `apply` is left out, since that brings its own colocation.
 */
async function leaveGroup(connection: Connection, { pool, serviceId }: ServiceRef): Promise<void> {
  const members = (await readDefinedServices(connection, pool)).flatMap(({ definition, template }) =>
    template && definition.colocation?.services.includes(serviceId) ? [{ ...definition, template, definition }] : [],
  );
  const colocations = remainingColocations(members);
  for (const member of members) {
    const { colocation: _replaced, ...fields } = member.definition;
    const colocation = colocations.get(member);
    await writeDefinition(connection, { ...fields, ...(colocation && { colocation }) }, member.definition);
  }
}
