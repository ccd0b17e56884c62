import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { Deployment, Workload } from '../../sim/eks/deployments.ts';

/** A week of a cluster that has no Agones, and only one node group. Minutes count from Monday, 00:00 in Berlin. */

export const TIMEZONE = 'Europe/Berlin';
export const NODEGROUP = 'workers';
export const DAY_MINUTES = 1_440;
export const PEAK = 10;
export const DAY_NODES = 3;
const MONDAY = Date.parse('2026-01-12T00:00:00+01:00');

export const DEPLOYMENTS: readonly (Deployment & Workload)[] = [
  { name: 'web', replicas: 12, minAvailable: 10, graceSeconds: 30, requests: { cpu: '900m' } },
  { name: 'jobs', replicas: 6, minAvailable: 4, graceSeconds: 120 },
  { name: 'dns', replicas: 2, minAvailable: 1, graceSeconds: 30 },
];

/** The spec of its GameServerNode, which is that of `berth scaler manifests --example office-hours`. */
export function officeSpec(): Record<string, unknown> {
  return parse(readFileSync(fromPackageRoot('deploy/kubernetes/examples/office-hours.yaml'), 'utf8')).spec;
}

/** The load around noon, for which the group grows. Each pod needs a node of its own. */
export function buildsAt(minute: number): Workload {
  return { name: 'builds', replicas: Math.max(0, wantedAt(minute) - DAY_NODES), requests: { cpu: '3500m' } };
}

/** The nodes that the schedule and the pods ask for. It is stated here and not computed by Berth's code, so that the demo can check it. */
export function wantedAt(minute: number): number {
  const hour = (minute % DAY_MINUTES) / 60;
  if (minute % (7 * DAY_MINUTES) >= 5 * DAY_MINUTES || hour < 7 + 50 / 60 || hour >= 19) return 0;
  return hour >= 11 && hour < 15 ? PEAK : DAY_NODES;
}

export function timeAt(minute: number): EpochMs {
  return (MONDAY + minute * 60_000) as EpochMs;
}

/** `Tue`, or `Tue 18:05` within a day. */
export function weekTime(minute: number): string {
  const day = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'][Math.floor(minute / DAY_MINUTES) % 7];
  const time = new Date(minute * 60_000).toISOString().slice(11, 16);
  return time === '00:00' ? `${day}` : `${day} ${time}`;
}
