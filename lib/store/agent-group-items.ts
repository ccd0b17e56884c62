import { randomUUID } from 'node:crypto';
import { DeleteCommand, PutCommand, type TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import * as z from 'zod/mini';
import type { NodeMark, StoredAgentGroups } from '../agent-groups/ports.ts';
import { abortable } from '../aws/requests.ts';
import { canonicalJson } from '../hash.ts';
import { nodeId, poolName } from '../ids.ts';
import { type AgentGroupInput, agentGroupSchema } from '../model/agent-group.ts';
import { epochMs, parsed } from '../schema.ts';
import type { EpochMs } from '../time.ts';
import type { Item } from './dynamo.ts';
import { orStoreError } from './errors.ts';
import { queryPartition } from './pages.ts';
import { isWritten, type SchedulerTable } from './scheduler-table.ts';
import { fromItem } from './stored.ts';
import { versionCondition } from './writes.ts';

/**
 * The items of the Scheduler table about agent groups. They share one partition, so that one query reads them all. Each
 * kind has one writer: the deployment declares a group, operators change it, and the node scaler writes its status.
 */

/** The partition key of all agent groups. It cannot collide with a pool, whose name never begins with `#`. */
export const AGENT_GROUPS_PARTITION = '#agent-groups';

type Table = Omit<SchedulerTable, 'templates'>;
type Kind = 'group' | 'changes' | 'status' | 'node';

/** Parses a value that is stored as a JSON string, because users choose the names of its labels. */
const json = z.pipe(
  z.string(),
  z.transform((text): unknown => {
    try {
      return JSON.parse(text);
    } catch {
      return undefined;
    }
  }),
);
const groupItem = z.object({
  declared: z.pipe(json, agentGroupSchema),
  uid: z.string(),
  version: z.int(),
  createdAt: epochMs,
  declaredAt: epochMs,
});
const changesItem = z.object({ changes: z.pipe(json, z.record(z.string(), z.unknown())), version: z.int() });
const nodeAnnotationsItem = z.object({
  pool: poolName,
  nodeId,
  annotations: z.record(z.string(), z.string()),
  version: z.int(),
});

function keyOf(kind: Kind, name: string): { readonly poolKind: string; readonly name: string } {
  return { poolKind: AGENT_GROUPS_PARTITION, name: `${kind}#${name}` };
}

async function readItems(db: Table): Promise<Map<string, Item>> {
  const items = await queryPartition(db, db.table, ['poolKind', AGENT_GROUPS_PARTITION]);
  return new Map(items.map((item) => [String(item.name), item]));
}

/** Reads all agent groups in one query. Throws PermanentError for a damaged item, so that no group is overlooked. */
export async function readAgentGroups(db: Table): Promise<StoredAgentGroups> {
  const items = await readItems(db);
  const ofKind = (kind: Kind): [string, Item][] => [...items].filter(([name]) => name.startsWith(`${kind}#`));
  const groups = ofKind('group').map(([name, item]) => {
    const group = fromItem(groupItem, item, `record of agent ${name.replace('#', ' ')}`);
    const relatedItem = (kind: Kind): Item | undefined => items.get(keyOf(kind, group.declared.name).name);
    const { changes, version } = fromItem(
      changesItem,
      relatedItem('changes') ?? { changes: '{}', version: 0 },
      `pause and overrides of agent group ${group.declared.name}`,
    );
    return { ...group, changes, changesVersion: version, status: json.safeParse(relatedItem('status')?.status).data };
  });
  return {
    groups,
    marks: ofKind('node').map(([name, item]) => fromItem(nodeAnnotationsItem, item, `marks of ${name}`)),
  };
}

/** Creates a group, or replaces what is declared about it. Its pause and overrides stay. Throws InvalidInputError. */
export async function declareAgentGroup(db: Table, input: AgentGroupInput, now: EpochMs): Promise<void> {
  const declared = parsed(agentGroupSchema, input, 'the agent group');
  const key = keyOf('group', declared.name);
  const before = groupItem.safeParse((await readItems(db)).get(key.name)).data;
  if (before && canonicalJson(before.declared) === canonicalJson(declared)) return;
  const { uid = randomUUID(), version = 0, createdAt = now } = before ?? {};
  await put(db, { ...key, declared: JSON.stringify(declared), uid, version: version + 1, createdAt, declaredAt: now });
}

/** Deletes an agent group with its pause, overrides and status. */
export async function deleteAgentGroup(db: Table, name: string): Promise<void> {
  for (const kind of ['group', 'changes', 'status'] as const) await remove(db, keyOf(kind, name));
}

/** Stores a group's pause and overrides. Returns false if their stored version is no longer `before`. */
export function writeGroupChanges(db: Table, name: string, changes: object, before: number): Promise<boolean> {
  const Item = { ...keyOf('changes', name), changes: JSON.stringify(changes), version: before + 1 };
  const command = new PutCommand({ TableName: db.table, Item, ...versionCondition('name', before) });
  return isWritten(db.dynamo.send(command, abortable(db.signal)));
}

export function writeGroupStatus(db: Table, name: string, status: object): Promise<void> {
  return put(db, { ...keyOf('status', name), status: JSON.stringify(status) });
}

/** Builds the write of a node's annotations, on the condition that their stored version is still `mark.version`. */
export function markWrite(table: string, mark: NodeMark): TransactWriteItem {
  const Item = { ...markKey(mark), ...mark, version: mark.version + 1 };
  return { Put: { TableName: table, Item, ...versionCondition('name', mark.version) } };
}

export function markKey({ pool, nodeId: node }: Pick<NodeMark, 'pool' | 'nodeId'>): ReturnType<typeof keyOf> {
  return keyOf('node', `${pool}#${node}`);
}

export function markFromItem(item: Item): NodeMark {
  return fromItem(nodeAnnotationsItem, item, `marks of ${String(item.name)}`);
}

export function deleteMark(db: Table, mark: NodeMark): Promise<void> {
  return remove(db, markKey(mark));
}

async function put(db: Table, Item: Item): Promise<void> {
  const command = new PutCommand({ TableName: db.table, Item });
  await orStoreError(db.dynamo.send(command, abortable(db.signal)));
}

async function remove(db: Table, Key: Item): Promise<void> {
  await orStoreError(db.dynamo.send(new DeleteCommand({ TableName: db.table, Key }), abortable(db.signal)));
}
