import { boundDataOn } from '../../agent-groups/load.ts';
import type { AgentNode } from '../../agent-groups/ports.ts';
import type { PoolName, ServiceId } from '../../ids.ts';
import { AGENT_GROUP_LABELS } from '../../model/agent-group.ts';
import { isPinnedByVolume, localDataPaths } from '../../scheduler/placement/demand.ts';
import { oneLine } from '../../schema.ts';
import type { Connection } from '../connection.ts';
import { passOver } from '../passed-over.ts';
import { agentTables } from '../registry/agent-tables.ts';
import { readDefinition, reading } from '../stored/definitions.ts';
import { storedGroupsIn } from './read.ts';

/** Warns of each machine that an agent group keeps for a bind mount of these services, which are about to be removed. */
export async function warnOfBindData(
  connection: Connection,
  pool: PoolName,
  serviceIds: readonly string[],
): Promise<void> {
  if (serviceIds.length === 0) return;
  // A damaged record must not keep a service from being removed.
  const warnings = await bindDataWarnings(connection, pool, serviceIds as readonly ServiceId[]).catch(
    passOver(connection, 'it is not known whether an agent group will delete the data of a bind mount'),
  );
  for (const warning of warnings ?? []) connection.onWarning?.(oneLine(warning, 1_000));
}

async function bindDataWarnings(
  connection: Connection,
  pool: PoolName,
  serviceIds: readonly ServiceId[],
): Promise<string[]> {
  const groups = (await storedGroupsIn(connection, pool)).map(({ declared }) => declared);
  if (groups.length === 0) return [];
  const warnings: string[] = [];
  let nodes: readonly AgentNode[] | undefined;
  for (const serviceId of serviceIds) {
    const definition = await readDefinition(connection, { pool, serviceId });
    if (!definition) continue;
    const template = await reading(connection, (items) => items.readTemplate(pool, definition.template));
    // A named volume keeps the machine after the removal too.
    if (!template || isPinnedByVolume(definition, template)) continue;
    if (localDataPaths(definition, template).length === 0) continue;
    const work = { definitions: [definition], templates: new Map([[definition.template, template]]) };
    nodes ??= await agentTables(connection).readNodes(pool);
    for (const node of nodes) {
      const group = groups.find(({ name }) => name === node.labels[AGENT_GROUP_LABELS.group]);
      const data = group && boundDataOn(node, work, group);
      if (!data) continue;
      warnings.push(
        `without its service, the data in ${data} is deleted when agent group ${group.name} removes the machine ${node.nodeId}. To keep that machine, run now: berth scaler hold ${node.nodeId}`,
      );
    }
  }
  return warnings;
}
