/** Ranges of ports, both ends included, sorted and merged. */
export type PortRanges = readonly (readonly [from: number, to: number])[];

export const MAX_PORT = 65_535;

export const PROTOCOLS = ['tcp', 'udp', 'sctp'] as const;

/** Removes port 0 from a list of port ranges, so that `0-1023` becomes `1-1023`. A running agent may send such a range. */
export function withoutPortZero(text: string): string {
  const parts = text.split(',').filter((part) => !/^\s*0+\s*(-\s*0+\s*)?$/.test(part));
  return parts.map((part) => part.replace(/^(\s*)0+(?=\s*-)/, '$11')).join(',');
}

/**
 * Parses a text like `22,80-90`. Undefined if it is malformed, names a port outside 1..65535, or has a range that runs
 * backwards. An empty text means no ports. Nomad accepts 65536 here and then indexes past its bitmap.
 */
export function parsePortRanges(text: string): PortRanges | undefined {
  const ranges: [number, number][] = [];
  for (const part of text.split(',')) {
    const entry = part.trim();
    if (entry === '') {
      if (text.trim() === '') continue;
      return undefined;
    }
    const match = /^(\d{1,5})(?:\s*-\s*(\d{1,5}))?$/.exec(entry);
    if (!match) return undefined;
    const from = Number(match[1]);
    const to = match[2] === undefined ? from : Number(match[2]);
    if (from < 1 || to > MAX_PORT || from > to) return undefined;
    ranges.push([from, to]);
  }
  return mergeRanges(ranges);
}

/**
 * Sorts ranges, and merges those that touch or overlap: overlapping reservations are no collision
 * (hashicorp/nomad#13505).
 */
export function mergeRanges(ranges: readonly (readonly [number, number])[]): PortRanges {
  const merged: [number, number][] = [];
  for (const [from, to] of [...ranges].sort((a, b) => a[0] - b[0])) {
    const last = merged.at(-1);
    if (last && from <= last[1] + 1) last[1] = Math.max(last[1], to);
    else merged.push([from, to]);
  }
  return merged;
}

/** True if `port` lies in one of `ranges`. */
export function inRanges(ranges: PortRanges, port: number): boolean {
  return ranges.some(([from, to]) => from <= port && port <= to);
}

/** The number of ports in `ranges`. */
export function countPorts(ranges: PortRanges): number {
  return ranges.reduce((count, [from, to]) => count + to - from + 1, 0);
}
