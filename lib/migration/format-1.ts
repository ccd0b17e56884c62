import type { ServiceId } from '../ids.ts';
import type { Holding } from '../model/account.ts';
import { ANY_ADDRESS, readAddress } from '../model/address.ts';
import { type ClaimKey, isCoreOrDevice, isPort, portKey, portOf } from '../model/claims.ts';
import { repairedAccount } from '../model/drift.ts';
import { mergeRanges, type PortRanges } from '../model/ports.ts';
import type { ServiceMode } from '../model/service.ts';
import { NO_SERVICE, type ServiceRef, slotKeyOf, type Task } from '../model/task.ts';
import { accountFromItem, accountItem } from '../store/account-item.ts';
import type { Item } from '../store/dynamo.ts';
import { formatOfAccount, formatOfTask } from '../store/format.ts';
import { sweepKey } from '../store/keys.ts';
import { unlessDamaged } from '../store/node-reads.ts';
import { taskFromItem } from '../store/records.ts';
import { serviceItem } from '../store/services.ts';

/** The items of format 1, and what each becomes. */

export const isOldTask = (item: Item): boolean => formatOfTask(item) === 1;

export const isOldAccount = (item: Item): boolean => /^[^#]+#\d+$/.test(item.poolShard) && formatOfAccount(item) === 1;

/** A service had no pool: it held in all of them. */
export const isOldService = (item: Item): boolean => !item.serviceId.includes('#');

export const isOldSweep = (item: Item): boolean =>
  item.serviceId.startsWith(sweepKey('')) && item.unknownSlots === undefined;

export const isOldWindow = (item: Item): boolean => item.times !== undefined && item.codes === undefined;

/** The key of the index `by-service`. */
export const OLD_INDEX_KEY = 'serviceId';

/** The id of the plan that an item shows to be half done: by its progress, or by a task that it has reserved. */
export function halfDonePlan(item: Item): string | undefined {
  if (item.undo !== undefined) return item.lastPlanId;
  return item.progress === undefined && item.progressPacked === undefined ? undefined : item.planId;
}

/** True if the task has a port whose address is a name, such as `eth0`. */
export function hasNamedAddress(item: Item): boolean {
  return Array.isArray(item.ports) && item.ports.some(isNamed);
}

const isNamed = (port: Item) => typeof port?.ip === 'string' && readAddress(port.ip) === undefined;

/**
 * The task of `item`; undefined if it is damaged. Nobody knows which address a name stood for, so such a port is held on
 * every address.
 */
export function newTask({ undo: _undo, ...item }: Item): Task | undefined {
  const { pool, serviceId = NO_SERVICE, slot, nodeId } = item;
  const ports = hasNamedAddress(item)
    ? item.ports.map((port: Item) => (isNamed(port) ? { ...port, ip: '0.0.0.0', label: port.label || port.ip } : port))
    : item.ports;
  return unlessDamaged(taskFromItem, { ...item, ports, slotKey: slotKeyOf(pool, { serviceId, slot, nodeId }) });
}

/** It is shorter than every random incarnation, so no later account has it. */
const INCARNATION = 'format-1';

/**
 * The account of `item`; undefined if it is damaged. Its claims named tasks by their ids alone, so they are written anew
 * from `holdings`, which is what the node's unreleased tasks hold.
 */
export function newAccount(item: Item, holdings: readonly Holding[]): Item | undefined {
  const account = unlessDamaged(accountFromItem, {
    ...Object.fromEntries(Object.entries(item).filter(([name]) => !/^(port|volume)\//.test(name))),
    incarnation: INCARNATION,
    claims: Object.fromEntries(Object.entries(item.claims ?? {}).filter(([key]) => isCoreOrDevice(key))),
  });
  if (!account) return undefined;
  const reservedRanges = new Map<string, PortRanges>();
  for (const [written, ranges] of account.reservedRanges) {
    const address = spelled(written);
    reservedRanges.set(address, mergeRanges([...(reservedRanges.get(address) ?? []), ...ranges]));
  }
  const respelled = (key: ClaimKey) => (isPort(key) ? portKey(spelled(portOf(key).address), portOf(key).number) : key);
  const withdrawn = new Set([...account.withdrawn].map(respelled));
  const whole = { ...repairedAccount(account, holdings), withdrawn, reservedRanges, version: account.version };
  return accountItem({ poolShard: item.poolShard, nodeId: item.nodeId }, whole);
}

/** A damaged account gains only an incarnation. Without one, every reader of its pool would refuse the tables' format. */
export const damagedAccount = (item: Item): Item => ({ ...item, incarnation: INCARNATION });

/** Addresses were compared as they were written. */
const spelled = (address: string) => readAddress(address) ?? ANY_ADDRESS;

export function newService(item: Item, pool: string): Item {
  return { ...item, pool, serviceId: `${pool}#${item.serviceId as ServiceId}` };
}

/** A service that was never set kept its whole history. */
export function neverSetService(ref: ServiceRef, mode: ServiceMode): Item {
  return serviceItem({ ...ref, mode, restartMaxAttempts: 0, jobIteration: 0, historyLimit: -1 });
}

export const newSweep = (item: Item): Item => ({ ...item, unknownSlots: 0 });

export const newWindow = (item: Item): Item => ({ ...item, codes: [], latest: [] });
