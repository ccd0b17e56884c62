import { ANY_ADDRESS } from '../model/address.ts';
import { type ClaimKey, FREE, isCoreOrDevice, isPort, portKey, portOf } from '../model/claims.ts';
import type { ConditionalChange, ConditionalClaim, RequiredNodeState } from '../model/conditional-update.ts';
import { BOUNDS } from '../settings/settings.ts';
import { portEntry } from './account-item.ts';

/** The expressions of an UpdateItem request. The values are plain JavaScript. */
export interface UpdateExpression {
  readonly UpdateExpression: string;
  readonly ConditionExpression: string;
  readonly names: Readonly<Record<string, string>>;
  readonly values: Readonly<Record<string, unknown>>;
}

const KEYWORDS = ['SET', 'REMOVE', 'ADD', 'DELETE'] as const;

/**
 * Returns a function that appends a number to `prefix`. It caches the strings, as new ones are slow as property names.
 */
function placeholderFactory(prefix: string): (number: number) => string {
  const texts: string[] = [];
  return (number) => (texts[number] ??= `${prefix}${number}`);
}

const NAMES = placeholderFactory('#n');
const VALUES = placeholderFactory(':v');

/** Gives each name or value of an expression one placeholder. */
class Placeholders<T> {
  readonly meanings: Record<string, T> = {};
  readonly #known: T[] = [];
  readonly #textOf: (number: number) => string;

  constructor(textOf: (number: number) => string) {
    this.#textOf = textOf;
  }

  of(meaning: T): string {
    const at = this.#known.indexOf(meaning);
    if (at >= 0) return this.#textOf(at);
    const text = this.#textOf(this.#known.push(meaning) - 1);
    this.meanings[text] = meaning;
    return text;
  }
}

/** An update that is being put together. It has exactly the placeholders that it uses, as DynamoDB demands. */
class UpdateBuilder {
  readonly conditions: string[] = [];
  readonly clauses: Record<(typeof KEYWORDS)[number], string[]> = {
    SET: [],
    REMOVE: [],
    ADD: [],
    DELETE: [],
  };
  readonly #names = new Placeholders<string>(NAMES);
  readonly #values = new Placeholders<unknown>(VALUES);

  /** The placeholders of an attribute, or of an entry of a map. */
  path(name: string, entry?: string): string {
    return entry === undefined ? this.#names.of(name) : `${this.#names.of(name)}.${this.#names.of(entry)}`;
  }

  value(value: unknown): string {
    return this.#values.of(value);
  }

  get expression(): UpdateExpression {
    const keywords = KEYWORDS.filter((keyword) => this.clauses[keyword].length > 0);
    return {
      UpdateExpression: keywords.map((keyword) => `${keyword} ${this.clauses[keyword].join(', ')}`).join(' '),
      ConditionExpression: this.conditions.join(' AND '),
      names: this.#names.meanings,
      values: this.#values.meanings,
    };
  }
}

const NODE_STATE_CONDITIONS: Readonly<Record<RequiredNodeState, (update: UpdateBuilder) => string>> = {
  there: (update) => `attribute_exists(${update.path('nodeId')})`,
  ready: (update) => `${update.path('status')} = ${update.value('ready')}`,
  schedulable: (update) => `${update.path('schedulable')} = ${update.value(true)}`,
};

/**
 * Builds an update that needs no read of the account: it applies `change` if the conditions of `change` hold.
 * `poolIndex` is the pool's index of the commit; it is left out if no plan causes the change.
 */
export function conditionalUpdate(change: ConditionalChange, poolIndex?: number): UpdateExpression {
  const { index = poolIndex, incarnation } = change.decided ?? {};
  const update = new UpdateBuilder();
  const version = update.path('version');
  update.conditions.push(NODE_STATE_CONDITIONS[change.demand](update));
  update.clauses.SET.push(`${version} = ${version} + ${update.value(1)}`);
  if (incarnation) update.conditions.push(`${update.path('incarnation')} = ${update.value(incarnation)}`);
  if (change.taken) {
    const forgotten = change.forgotten === undefined ? update.path('index') : update.value(change.forgotten);
    update.clauses.SET.push(`${update.path('forgotten')} = ${forgotten}`);
    update.clauses.SET.push(`${update.path('taken')} = ${update.value(change.taken)}`);
  }
  if (index !== undefined) update.clauses.SET.push(`${update.path('index')} = ${update.value(index)}`);
  addAmounts(update, change);
  addClaims(update, change);
  addSharedVolumes(update, change);
  addPorts(update, change);
  addReservations(update, change);
  return update.expression;
}

function addAmounts(update: UpdateBuilder, { net, need, named }: ConditionalChange): void {
  const { conditions, clauses } = update;
  for (const [resource, minFree] of need)
    conditions.push(`${update.path('free', resource)} >= ${update.value(minFree)}`);
  for (const [resource, amount] of net) {
    if (amount === 0) continue;
    const free = update.path('free', resource);
    clauses.SET.push(`${free} = if_not_exists(${free}, ${update.value(0)}) - ${update.value(amount)}`);
  }
  if (named.need !== undefined) {
    conditions.push(`${update.path('namedBytes')} <= ${update.value(BOUNDS.namedClaimBytesPerNode - named.need)}`);
  }
  if (named.net !== 0) clauses.ADD.push(`${update.path('namedBytes')} ${update.value(named.net)}`);
}

/** Adds the exclusive claims on cores, devices and volumes. */
function addClaims(update: UpdateBuilder, { claims }: ConditionalChange): void {
  const { conditions, clauses } = update;
  for (const [key, claim] of claims) {
    if (isPort(key)) continue;
    const held = update.path('claims', key);
    const unheldValue = isCoreOrDevice(key) ? FREE : undefined;
    const { before = unheldValue, after = unheldValue } = holdersOf(claim);
    conditions.push(before === undefined ? `attribute_not_exists(${held})` : `${held} = ${update.value(before)}`);
    if (after === undefined) clauses.REMOVE.push(held);
    else clauses.SET.push(`${held} = ${update.value(after)}`);
    if (claim.op === 'release') continue;
    conditions.push(isCoreOrDevice(key) ? notWithdrawn(update, key) : `attribute_not_exists(${update.path(key)})`);
  }
}

function holdersOf(claim: ConditionalClaim): { readonly before?: string; readonly after?: string } {
  if (claim.op === 'pass') return { before: claim.from, after: claim.task };
  return claim.op === 'take' ? { after: claim.task } : { before: claim.task };
}

function notWithdrawn(update: UpdateBuilder, key: ClaimKey): string {
  return `NOT contains(${update.path('withdrawn')}, ${update.value(key)})`;
}

function addSharedVolumes(update: UpdateBuilder, { joins, leaves }: ConditionalChange): void {
  for (const [key, holders] of joins) {
    if (isPort(key)) continue;
    update.conditions.push(`attribute_not_exists(${update.path('claims', key)})`);
    update.clauses.ADD.push(`${update.path(key)} ${update.value(holders)}`);
  }
  for (const [key, holders] of leaves) {
    if (!isPort(key)) update.clauses.DELETE.push(`${update.path(key)} ${update.value(holders)}`);
  }
}

/**
 * The changes to one port number's set: members that are removed, added exclusively, or added with `ignoreCollision`.
 */
type PortChange = Record<'gone' | 'taken' | 'joined', string[]>;

function portChangesOf({ claims, joins, leaves }: ConditionalChange): Map<string, PortChange> {
  const changes = new Map<string, PortChange>();
  const note = (list: keyof PortChange, key: ClaimKey, sign: '=' | '~', holder: string | undefined) => {
    if (holder === undefined || !isPort(key)) return;
    const [name, member] = portEntry(key, sign, holder);
    const change = changes.get(name) ?? { gone: [], taken: [], joined: [] };
    change[list].push(member);
    changes.set(name, change);
  };
  for (const [key, claim] of claims) {
    const { before, after } = holdersOf(claim);
    note('gone', key, '=', before);
    note('taken', key, '=', after);
  }
  for (const [key, holders] of leaves) for (const holder of holders) note('gone', key, '~', holder);
  for (const [key, holders] of joins) for (const holder of holders) note('joined', key, '~', holder);
  return changes;
}

function addPorts(update: UpdateBuilder, change: ConditionalChange): void {
  const { conditions, clauses } = update;
  for (const [name, { gone, taken, joined }] of portChangesOf(change)) {
    const set = update.path(name);
    const added = new Set([...taken, ...joined]);
    if (added.size === 0) {
      for (const member of gone) conditions.push(`contains(${set}, ${update.value(member)})`);
      clauses.DELETE.push(`${set} ${update.value(new Set(gone))}`);
    } else if (gone.length === 0) {
      if (taken.length > 0) conditions.push(`attribute_not_exists(${set})`);
      clauses.ADD.push(`${set} ${update.value(added)}`);
    } else {
      // One expression cannot both add to a set and delete from it, so the set is replaced.
      conditions.push(`${set} = ${update.value(new Set(gone))}`);
      clauses.SET.push(`${set} = ${update.value(added)}`);
    }
  }
}

/** Adds the conditions that the node reserves none of the ports that are taken. */
function addReservations(update: UpdateBuilder, { claims }: ConditionalChange): void {
  const { conditions } = update;
  const ports = [...claims].filter(([key, { op }]) => isPort(key) && op !== 'release').map(([key]) => portOf(key));
  for (const { address, number } of ports) {
    if (address === ANY_ADDRESS) {
      conditions.push(`NOT contains(${update.path('reservedNumbers')}, ${update.value(number)})`);
    } else {
      for (const where of [address, ANY_ADDRESS]) conditions.push(notWithdrawn(update, portKey(where, number)));
    }
  }
  // A condition cannot check reserved port ranges. If the node has any, fail, so that DynamoDB returns the account.
  if (ports.length > 0) conditions.push(`attribute_not_exists(${update.path('reservedRanges')})`);
}
