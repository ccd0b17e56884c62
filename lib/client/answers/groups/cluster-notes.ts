import { accountOfCluster, type ClusterSettings, isAwsRegion } from '../../../node-scaler/clusters/cluster-settings.ts';
import type { StoredClusterState } from '../../../store/scaler-store.ts';
import { ageText } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import { haveTicksStopped } from '../../stored/ticks.ts';

/** The place of a deployment. An undefined field is not known. */
export interface DeploymentPlace {
  readonly account: string | undefined;
  readonly region: string | undefined;
}

/** Milliseconds after which a forwarding rule counts as missing: three heartbeats of `deploy/events/forward.yaml`. */
const SILENCE_MS = 15 * 60_000;

/** True while the ticks that an object has missed are too few to be reported. */
export function isNewObject(createdAt: EpochMs | undefined, now: EpochMs): boolean {
  return createdAt !== undefined && !haveTicksStopped(createdAt, now);
}

/** A problem of the node scaler with a cluster as a whole. Decide by the kind and the fields, never by the text. */
export type ClusterNote =
  | { readonly kind: 'tick-problem'; readonly problem: string }
  | { readonly kind: 'ticks-stopped' }
  | {
      readonly kind: 'not-forwarded';
      readonly region: string;
      readonly account: string | undefined;
      /** Undefined if no event has ever arrived. */
      readonly silentMs: number | undefined;
    };

export function clusterNoteText(note: ClusterNote): string {
  switch (note.kind) {
    case 'tick-problem':
      return `the last tick had a problem, so statuses may be out of date: ${note.problem}`;
    case 'ticks-stopped':
      return "ticks have stopped, so statuses are out of date: run berth doctor, and read the node scaler's logs";
    case 'not-forwarded': {
      const silence = note.silentMs === undefined ? '' : ` for ${ageText(note.silentMs)}`;
      return `no forwarding rule has reached Berth from ${note.region} of account ${note.account ?? 'of the cluster'}${silence}, so Spot interruptions and maintenance are not detected: deploy deploy/events/forward.yaml there`;
    }
  }
}

/** The problems that only Berth's own records show, because the node scaler could not write them into the cluster. */
export function clusterNotes(
  settings: ClusterSettings,
  remembered: StoredClusterState,
  deployment: DeploymentPlace,
  now: EpochMs,
): ClusterNote[] {
  const { problem, lastTick } = remembered;
  const notes: ClusterNote[] = [];
  if (problem !== undefined) notes.push({ kind: 'tick-problem', problem });
  if (lastTick !== undefined && haveTicksStopped(lastTick, now)) {
    notes.push({ kind: 'ticks-stopped' });
  }
  const silence = forwardingNote(settings, remembered, deployment, now);
  return silence === undefined ? notes : [...notes, silence];
}

/** The note for a cluster in another account or region, from which no events of AWS arrive. */
export function forwardingNote(
  settings: ClusterSettings,
  { forwardedAt }: StoredClusterState,
  deployment: DeploymentPlace,
  now: EpochMs,
): ClusterNote | undefined {
  if (!isAwsRegion(settings.region)) return undefined;
  const account = accountOfCluster(settings) ?? deployment.account;
  const isElsewhere =
    account !== (deployment.account ?? account) || settings.region !== (deployment.region ?? settings.region);
  if (!isElsewhere || now - (forwardedAt ?? 0) <= SILENCE_MS) return undefined;
  const silentMs = forwardedAt === undefined ? undefined : now - forwardedAt;
  return { kind: 'not-forwarded', region: settings.region, account, silentMs };
}
