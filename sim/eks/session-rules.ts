import type { KubeObject } from '../kubernetes/kube-object.ts';
import { isBeingDeleted, isReady, isRunningGame, stateOf } from './cluster-objects.ts';

/** The sessions that a node scaler must not end, as docs/reference/node-groups.md states them. `pools` are the GameServerNodes. */

/** True if a pod is a game of Agones or of another framework, or is marked to stay. */
export function isKept(pod: KubeObject, pools: readonly KubeObject[]): boolean {
  if (isRunningGame(pod)) return true;
  if (/^(Succeeded|Failed)$/.test(pod.status?.phase ?? '')) return false;
  const { annotations = {}, labels = {}, ownerReferences = [] } = pod.metadata;
  // Only `label=value` and `label` are known here. A pod is not judged by other selectors.
  const terms = Object.entries(labels).flatMap(([label, value]) => [label, `${label}=${value}`]);
  const isSession = ({ spec }: KubeObject) => {
    const { podSelector, allocatedWhen = podSelector } = spec?.sessions ?? {};
    return (
      podSelector !== undefined && `${podSelector},${allocatedWhen}`.split(',').every((term) => terms.includes(term))
    );
  };
  if (pools.some(isSession)) return true;
  if (ownerReferences.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node')) return false;
  const isUnsafe = annotations['cluster-autoscaler.kubernetes.io/safe-to-evict'] === 'false';
  return isUnsafe || /^(true$|\d.*[hms]$)/.test(annotations['karpenter.sh/do-not-disrupt'] ?? '');
}

/** Undefined: the state of the server decides. */
export function hasSession(server: KubeObject, pools: readonly KubeObject[]): boolean | undefined {
  const { counters, lists, eviction } = server.status ?? {};
  const hasPlayers = ({ spec }: KubeObject) => {
    const { counter, list, above = 0 } = spec?.protectWhile ?? {};
    return (counters?.[counter]?.count ?? lists?.[list]?.values.length ?? 0) > above;
  };
  if (pools.some(hasPlayers)) return true;
  const isOffered = stateOf(server) === 'Allocated' && eviction?.safe === 'Always';
  return isOffered && pools.some(({ spec }) => spec?.honourSafeToEvict) ? false : undefined;
}

/** True if a server was deleted before anybody played on it, and its pod only stays for want of a kubelet. */
export function isStranded(server: KubeObject | undefined, node: KubeObject | undefined): boolean {
  if (server === undefined || node === undefined || isReady(node)) return false;
  return (
    isBeingDeleted(server) && /^(PortAllocation|Creating|Starting|Scheduled|RequestReady|Ready)$/.test(stateOf(server))
  );
}
