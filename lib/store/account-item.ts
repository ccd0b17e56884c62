import { randomBytes } from 'node:crypto';
import * as z from 'zod/mini';
import { PermanentError } from '../errors.ts';
import { type NodeId, nodeId, type PoolName } from '../ids.ts';
import { type Account, claimBytesIn, isSchedulable } from '../model/account.ts';
import { restoreUnknownAttributes, withUnknownAttributes } from '../model/additions.ts';
import { agentRecordSchema } from '../model/agent.ts';
import { type ClaimKey, isPort, portKey, portOf } from '../model/claims.ts';
import { ELIGIBILITIES, NODE_STATUSES } from '../model/node.ts';
import { relocationSchema } from '../model/relocation.ts';
import { shardOf } from '../model/shard.ts';
import { checkFormatOf, formatOfAccount } from './format.ts';
import { accountPartition, heartbeatPartition, profilePartition } from './keys.ts';
import { fromItem, storedMs } from './stored.ts';

/**
 * The account as an item. The tasks that share a volume are in a top-level set that has the name of the claim's key:
 * DynamoDB adds to and deletes from top-level sets only, and removes a set that has become empty. All claims on one port
 * number are in such a set too, `port/8080`, so that one condition covers every address and protocol.
 */
const CLAIM_SET_NAME = /^(volume|port)\//;

/** A member of a port's set: the address, a protocol, `=` for an exclusive claim or `~` for `ignoreCollision`, the holder. */
const PORT_MEMBER = /^([^/=~]+)(?:\/(\w+))?([=~])(.+)$/;

/** The set in which a claim on the port `key` is stored, and its member. */
export function portEntry(key: ClaimKey, sign: '=' | '~', holder: string): readonly [name: string, member: string] {
  const { address, number, protocol } = portOf(key);
  return [`port/${number}`, `${address}${protocol === undefined ? '' : `/${protocol}`}${sign}${holder}`];
}

function addTo<K>(sets: Map<K, Set<string>>, name: K, member: string): void {
  sets.set(name, (sets.get(name) ?? new Set<string>()).add(member));
}

export interface AccountKey {
  readonly poolShard: string;
  readonly nodeId: NodeId;
}

export function accountKey(pool: PoolName, shards: number, nodeId: NodeId): AccountKey {
  return { poolShard: accountPartition(pool, shardOf(nodeId, shards)), nodeId };
}

/** Key of a node's profile. It has the same format as the account's key, but another partition. */
export function profileKey(pool: PoolName, shards: number, nodeId: NodeId): AccountKey {
  return { poolShard: profilePartition(pool, shardOf(nodeId, shards)), nodeId };
}

/** Key of a node's last sign of life, which is any accepted message from its agent. */
export function heartbeatKey(pool: PoolName, shards: number, nodeId: NodeId): AccountKey {
  return { poolShard: heartbeatPartition(pool, shardOf(nodeId, shards)), nodeId };
}

export function accountItem(key: AccountKey, account: Account): Record<string, unknown> {
  const { claims, sharers, withdrawn, reservedRanges, ...plain } = account;
  const sets = new Map<string, Set<string>>();
  for (const [claim, holder] of claims) if (isPort(claim)) addTo(sets, ...portEntry(claim, '=', holder));
  for (const [claim, holders] of sharers) {
    if (isPort(claim)) for (const holder of holders) addTo(sets, ...portEntry(claim, '~', holder));
    else sets.set(claim, new Set(holders));
  }
  // Reserved ports are also stored by number alone, for the condition of a claim on all addresses.
  const reservedNumbers = new Set([...withdrawn].filter(isPort).map((port) => portOf(port).number));
  return {
    ...restoreUnknownAttributes(plain),
    ...key,
    schedulable: isSchedulable(account),
    namedBytes: claimBytesIn(account),
    claims: Object.fromEntries([...claims].filter(([claim]) => !isPort(claim))),
    ...Object.fromEntries(sets),
    ...(reservedNumbers.size > 0 ? { reservedNumbers } : {}),
    ...(withdrawn.size > 0 ? { withdrawn } : {}),
    ...(reservedRanges.size > 0 ? { reservedRanges: Object.fromEntries(reservedRanges) } : {}),
  };
}

/** Returns a random 72-bit id for a new node's account. It does not depend on any clock. */
export function newIncarnation(): string {
  return randomBytes(9).toString('base64url');
}

const isText = (value: unknown) => typeof value === 'string' && value !== '';
const isTextSet = (value: unknown): value is Set<string> => value instanceof Set && [...value].every(isText);

/** A map whose values pass `check`. It is checked in place: `z.record` would copy a thousand cores for every read. */
function mapOf<T>(check: (value: unknown) => boolean, error: string) {
  const isMap = (value: unknown): value is object => Object.prototype.toString.call(value) === '[object Object]';
  return z.custom<Record<string, T>>((value) => isMap(value) && Object.values(value).every(check), { error });
}

const amounts = mapOf<number>(Number.isSafeInteger, 'a map of whole numbers is expected');

const takenSchema = z.object({ index: z.int(), at: storedMs, amounts, holders: z.optional(z.array(z.string())) });

const accountSchema = z.object({
  nodeId,
  incarnation: z.string().check(z.minLength(1)),
  machine: z.optional(z.string()),
  status: z.enum(NODE_STATUSES),
  eligibility: z.enum(ELIGIBILITIES),
  drain: z.boolean(),
  relocations: z.optional(z.array(relocationSchema)),
  eligibleAt: z.optional(storedMs),
  eligibilitySet: z.optional(z.int()),
  capacity: amounts,
  free: amounts,
  claims: mapOf<string>(isText, 'a map from claims to holders is expected'),
  withdrawn: z.optional(z.custom<Set<ClaimKey>>(isTextSet)),
  reservedRanges: z.optional(z.record(z.string(), z.array(z.tuple([z.int(), z.int()])))),
  agent: z.optional(agentRecordSchema),
  profile: z.int(),
  version: z.int(),
  index: z.int(),
  // Ignore a malformed `taken`, because it only decides whether a rejection counts against the node.
  taken: z.catch(z.optional(z.array(takenSchema)), undefined),
  forgotten: z.catch(z.optional(z.int()), undefined),
});

/** Attributes that `accountItem` computes. */
const DERIVED_ATTRIBUTES = new Set(['poolShard', 'schedulable', 'namedBytes', 'reservedNumbers']);
const isDerived = (name: string): boolean => DERIVED_ATTRIBUTES.has(name) || CLAIM_SET_NAME.test(name);

/** The account in `item`. Throws PermanentError, with the node and the attribute, if the item is damaged. */
export function accountFromItem(item: Readonly<Record<string, unknown>>): Account {
  checkFormatOf({ format: formatOfAccount(item) });
  const what = `account of node ${String(item.nodeId)}`;
  const stored = withUnknownAttributes(fromItem(accountSchema, item, what), item, isDerived);
  const claims = new Map(Object.entries(stored.claims) as [ClaimKey, string][]);
  const sharers = new Map<ClaimKey, Set<string>>();
  const damaged = (name: string) =>
    new PermanentError(`the stored ${what} is malformed: ${name} is not a set of claims`);
  for (const name in item) {
    if (!CLAIM_SET_NAME.test(name)) continue;
    const members = item[name];
    if (!isTextSet(members)) throw damaged(name);
    if (!isPort(name)) {
      sharers.set(name as ClaimKey, members);
      continue;
    }
    const number = Number(name.slice('port/'.length));
    for (const member of members) {
      const [, address, protocol, sign, holder] = PORT_MEMBER.exec(member) ?? [];
      if (!address || !holder || !Number.isInteger(number)) throw damaged(name);
      if (sign === '=') claims.set(portKey(address, number, protocol), holder);
      else addTo(sharers, portKey(address, number, protocol), holder);
    }
  }
  return {
    ...stored,
    claims,
    sharers,
    withdrawn: stored.withdrawn ?? new Set(),
    reservedRanges: new Map(Object.entries(stored.reservedRanges ?? {})),
  };
}
