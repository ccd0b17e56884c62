import * as z from 'zod/mini';
import { text } from '../schema.ts';

/** Stands for every address of a node: `0.0.0.0` and `::`. */
export const ANY_ADDRESS = '*';

const ipv4Pattern = (below200: string) => {
  const byte = `(?:25[0-5]|2[0-4]\\d|${below200})`;
  return `(?:${byte}\\.){3}${byte}`;
};
const HEX = '[\\da-fA-F]{1,4}';
/** A pattern for up to `groups` hexadecimal groups of an IPv6 address, followed by `::`. */
const groupsThenGap = (groups: number) => (groups === 0 ? '::' : `(?:${HEX}(?::${HEX}){0,${groups - 1}})?::`);
const IPV6_PREFIXES = [
  `(?:${HEX}:){6}`,
  ...[0, 1, 2, 3, 4, 5].map((groups) => `${groupsThenGap(groups)}(?:${HEX}:){${5 - groups}}`),
];
const IPV6 = `(?:${IPV6_PREFIXES.join('|')})(?:${HEX}:${HEX}|${ipv4Pattern('1\\d\\d|[1-9]?\\d')})|${groupsThenGap(6)}${HEX}|${groupsThenGap(7)}`;

/**
 * The grammar of RFC 3986, section 3.2.2, plus leading zeros (decimal) and a zone. It is a pattern so that the published
 * JSON Schemas accept exactly the same texts.
 */
const ADDRESS = new RegExp(`^(?:${ipv4Pattern('[01]?\\d?\\d')}|(?:${IPV6})(?:%[\\w.-]+)?)$`);

/**
 * Returns the canonical form of an IP address: dotted decimal for IPv4, even if mapped into IPv6; RFC 5952 without the
 * zone for IPv6; `ANY_ADDRESS` for `0.0.0.0` and `::`. Undefined if `written` is not an address.
 */
export function readAddress(written: string): string | undefined {
  if (!ADDRESS.test(written)) return undefined;
  if (!written.includes(':')) return formatIpv4(written.split('.').map(Number));
  const address = new URL(`http://[${written.replace(/%.*/, '')}]`).hostname.slice(1, -1);
  const mapped = /^::ffff:(\w+):(\w+)$/.exec(address);
  if (!mapped) return address === '::' ? ANY_ADDRESS : address;
  const groups = mapped.slice(1).map((group) => Number.parseInt(group, 16));
  return formatIpv4(groups.flatMap((group) => [group >> 8, group & 255]));
}

function formatIpv4(bytes: readonly number[]): string {
  return bytes.every((byte) => byte === 0) ? ANY_ADDRESS : bytes.join('.');
}

/** An IPv4 or IPv6 address in any spelling. It is stored as it was written. */
export const addressText = text(1, 45).check(
  z.regex(ADDRESS, { error: 'an IPv4 or IPv6 address, or 0.0.0.0 for every address of the node' }),
);
