import { sha256Text } from '../hash.ts';
import { ANY_ADDRESS, readAddress } from './address.ts';
import type { Placement } from './placement.ts';
import { slotNameOf, type TaskRef } from './task.ts';

/**
 * A claim is on something that one task at a time may hold, unless tasks share it: a core, a device, a port or a
 * volume. The key names the thing, the value is its holder. A node lists its cores and devices, so their keys always
 * exist, with `FREE` while nobody holds them. Tasks may name any port and any volume, so these keys exist only while
 * they are held.
 */
export type ClaimKey = string & { readonly __key: 'claim' };

/** Value for a listed core or device that nobody holds. No holder begins with `!`. */
export const FREE = '!free';

export const coreKey = (core: number) => `core/${core}` as ClaimKey;
export const deviceKey = (device: string) => `device/${device}` as ClaimKey;
export const volumeKey = (source: string) => `volume/${source}` as ClaimKey;

/** The parts of a port claim's key. */
export interface Port {
  /** The IP address in canonical form, or `*` for every address. */
  readonly address: string;
  readonly number: number;
  /** Undefined: every protocol. */
  readonly protocol: string | undefined;
}

/** `port/10.0.0.5/53/udp`, with the address as `readAddress` spells it. Without a protocol the key ends with the number. */
export function portKey(address: string, number: number, protocol?: string): ClaimKey {
  return `port/${address}/${number}${protocol === undefined ? '' : `/${protocol}`}` as ClaimKey;
}

/** The parts of a port's key. */
export function portOf(key: ClaimKey): Port {
  const [, address = '', number, protocol] = key.split('/');
  return { address, number: Number(number), protocol };
}

/** True if two ports conflict: they have the same number, and overlapping addresses and protocols. */
export function portsOverlap(a: Port, b: Port): boolean {
  return (
    a.number === b.number &&
    (a.address === b.address || a.address === ANY_ADDRESS || b.address === ANY_ADDRESS) &&
    (a.protocol === b.protocol || a.protocol === undefined || b.protocol === undefined)
  );
}

/** How many trailing characters of a task id a holder token keeps. Consecutive ids often share their beginning. */
const TASK_ID_SUFFIX_LENGTH = 12;

/**
 * The token by which accounts name a task: the end of its id, for people, then `#` and 48 bits of the SHA-256 of its slot
 * and id. It has at most 21 characters, because each kilobyte of an account is charged with every placement.
 */
export function holderOf(ref: TaskRef): string {
  const hash = sha256Text(`${slotNameOf(ref)} ${ref.taskId}`).slice(0, 8);
  return `${ref.taskId.slice(-TASK_ID_SUFFIX_LENGTH)}#${hash}`;
}

/** Returns the hash part of a holder token, which identifies the task. */
export function holderHash(holder: string): string {
  return holder.slice(holder.indexOf('#') + 1);
}

/** The holder's task id as far as the token shows it: `t1`, or `…7M2N6P9RTBK0` for an id that may be longer. */
export function holderName(holder: string): string {
  const [end = ''] = holder.split('#');
  return end.length < TASK_ID_SUFFIX_LENGTH ? end : `…${end}`;
}

/** True for the claim key of a core or device. Nodes list those when they register, unlike ports and volumes. */
export function isCoreOrDevice(key: string): boolean {
  return key.startsWith('core/') || key.startsWith('device/');
}

/** True if the key names a port. Tasks may share a port that has a holder, but not such a volume. */
export function isPort(key: string): boolean {
  return key.startsWith('port/');
}

/**
 * One claim of a task. `exclusive`: nobody else may hold the thing. `shared`: a volume, together with other tasks that
 * share it. `ignoring`: a port with `ignoreCollision`, whoever holds it; while it lasts, nobody else can claim the port
 * `exclusive`. Many tasks can have one of the last two, so they are stored as a set (`sharers` of the account).
 */
export interface Claim {
  readonly key: ClaimKey;
  readonly kind: 'core' | 'device' | 'port' | 'volume';
  readonly mode: 'exclusive' | 'ignoring' | 'shared';
  /** How messages refer to the claim, such as `port 80 on 10.0.0.5`. */
  readonly name: string;
  /** The task that makes the claim (`holderOf`). */
  readonly holder: string;
  /** The volume's source, if it is claimed with `scope: "pool"`. */
  readonly poolVolume?: string | undefined;
}

type Claimant = TaskRef & Pick<Placement, 'cores' | 'devices' | 'ports' | 'volumes'>;

/** All claims of a placement or task, in the order cores, ports, devices, volumes. */
export function claimsOf(task: Claimant): Claim[] {
  if (task.cores.length + task.ports.length + task.devices.length + task.volumes.length === 0) return [];
  const holder = holderOf(task);
  return [
    ...task.cores.map(
      (core): Claim => ({ key: coreKey(core), kind: 'core', mode: 'exclusive', name: `core ${core}`, holder }),
    ),
    ...task.ports.map(
      ({ ip, value, protocol, ignoreCollision }): Claim => ({
        key: portKey(readAddress(ip) ?? ip, value, protocol),
        kind: 'port',
        mode: ignoreCollision ? 'ignoring' : 'exclusive',
        name: `port ${protocol === undefined ? value : `${value}/${protocol}`} on ${ip}`,
        holder,
      }),
    ),
    ...task.devices.map(
      (device): Claim => ({
        key: deviceKey(device),
        kind: 'device',
        mode: 'exclusive',
        name: `device ${device}`,
        holder,
      }),
    ),
    ...task.volumes.map(
      ({ source, mode, scope }): Claim => ({
        key: volumeKey(source),
        kind: 'volume',
        mode: mode === 'single-writer' ? 'exclusive' : 'shared',
        name: `volume ${source}`,
        holder,
        poolVolume: scope === 'pool' ? source : undefined,
      }),
    ),
  ];
}

/** Bytes that the entry of a claim takes in an account, besides its key and its holder. */
const ENTRY_BYTES = 3;

/**
 * Bytes that the claim of `task` on `key` takes in the account of its node. None for a core or device, which the
 * account lists anyway.
 */
export function claimEntryBytes(key: string, task: string): number {
  return isCoreOrDevice(key) ? 0 : Buffer.byteLength(key) + Buffer.byteLength(task) + ENTRY_BYTES;
}

/** The entries of `claims` that are not in `others`. Two claims are the same if they have the same key, mode and scope. */
export function claimsWithout(claims: readonly Claim[], others: readonly Claim[]): Claim[] {
  const textOf = ({ key, mode, poolVolume }: Claim) => `${mode} ${poolVolume !== undefined} ${key}`;
  const known = new Set(others.map(textOf));
  return claims.filter((claim) => !known.has(textOf(claim)));
}

/** Holders that share a volume, or that use a port with `ignoreCollision`. */
export type Sharers = ReadonlySet<string>;
