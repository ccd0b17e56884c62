import { type Definition, MAX_REPLICAS } from '../../model/definition.ts';
import type { ServiceRef } from '../../model/task.ts';
import { rollbackTargetsOf, type SchedulerRecord } from '../../scheduler/record.ts';
import { integer, parsed } from '../../schema.ts';
import type { Connection } from '../connection.ts';
import { reading, ServiceChangeError, ServiceNotFoundError, writeDefinition } from '../stored/definitions.ts';
import { setRetention } from './apply.ts';

/** Answers true if that changed the service. */
export function scaleReplicas(connection: Connection, ref: ServiceRef, input: number): Promise<boolean> {
  const replicas = parsed(integer(0, MAX_REPLICAS), input, 'the number of replicas');
  return change(connection, ref, (before) => {
    if (before.mode.startsWith('global')) {
      throw new ServiceChangeError(`service ${ref.serviceId} is ${before.mode}: it has one task on each node`);
    }
    return before.replicas === replicas ? undefined : { ...before, replicas };
  });
}

export async function rollbackService(connection: Connection, ref: ServiceRef): Promise<void> {
  await change(connection, ref, (before, record) => {
    const [template] = rollbackTargetsOf(before, record);
    if (!template) throw new ServiceChangeError(`service ${ref.serviceId} has had no other template to go back to`);
    return { ...before, template, previousTemplate: before.template, run: before.run + 1 };
  });
}

/** `changed` answers undefined if there is nothing to change. */
async function change(
  connection: Connection,
  ref: ServiceRef,
  changed: (before: Definition, record: SchedulerRecord | undefined) => Definition | undefined,
): Promise<boolean> {
  const read = () => reading(connection, (items) => items.readService(ref));
  for (let { definition, record } = await read(); ; ) {
    if (!definition || definition.removed) throw new ServiceNotFoundError(ref);
    const after = changed(definition, record);
    if (!after) return false;
    await setRetention(connection, after);
    if (await writeDefinition(connection, after, definition)) return true;
    ({ definition, record } = await read());
    // The write may have met itself, after its answer was lost. A second rollback would undo the first.
    if (definition?.template === after.template && definition.replicas === after.replicas) return true;
  }
}
