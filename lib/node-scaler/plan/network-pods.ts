import { SCALER } from '../../settings/settings.ts';
import { listed } from '../../text.ts';
import type { Finding } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import { isAgentGroup } from '../state/demand.ts';
import { isWithinJoinTime } from '../state/health.ts';
import type { GroupNodes } from '../state/node-pool.ts';
import type { ObservedNode, ObservedPod, PoolState } from '../state/observation.ts';

/** The pods of the DaemonSets of the usual network plugins. */
const NETWORK_POD =
  /^(aws-node-(?!termination)|netd|anetd|azure-cn[is])|cilium|calico|canal|flannel|weave|antrea|kindnet|kube-router|ovn/;

export function isNetworkPod({ ownerKind, name }: ObservedPod): boolean {
  return ownerKind === 'DaemonSet' && NETWORK_POD.test(name);
}

/**
 * Reports a deadlock after a scale-up from zero: the API server creates no pod while a webhook is down, the webhook
 * needs a Ready node, and a node is not Ready without its CNI pod (aws/amazon-vpc-cni-k8s#1278).
 */
export function missingNetworkPodFindings(state: PoolState, pool: GroupNodes): Finding[] {
  const unready = pool.nodes.filter(({ node, live }) => live && wasNeverReady(node) && !isWithinJoinTime(node, state));
  if (unready.length === 0 || isAgentGroup(state)) return [];
  const networkPods = state.snapshot.pods.filter(isNetworkPod);
  const nodesWithNetworkPod = new Set(networkPods.map(({ nodeName }) => nodeName));
  const names = unready.map(({ node }) => node.name).filter((name) => !nodesWithNetworkPod.has(name));
  if (names.length === 0) return [];
  const message = `new nodes are not ready and have no network pod, such as aws-node: ${listed(names, SCALER.namesInMessage)}. A likely cause is an admission webhook that went to sleep with the last node, and now blocks the creation of pods. To find it, run \`kubectl get events -A --field-selector reason=FailedCreate\`. Then exempt kube-system and the webhook's own namespace with its namespaceSelector`;
  return [{ reason: 'NodesNotReady', message }];
}

/**
 * True if the Ready condition has been False since the node's first minute. An unreachable kubelet would show Unknown.
 */
function wasNeverReady({ conditions = [], createdAt }: ObservedNode): boolean {
  return conditions.some(
    ({ type, status, since = createdAt }) => type === 'Ready' && status === 'False' && !hasLasted(createdAt, 60, since),
  );
}
