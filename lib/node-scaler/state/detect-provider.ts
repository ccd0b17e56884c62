import { nodegroupsOf } from '../gameservernode/config.ts';
import { isGeneratedFrom } from '../gameservernode/generated-names.ts';
import type { GameServerNodeSpec } from '../gameservernode/spec.ts';
import { cloudOfScheme, ec2InstanceOf, isSelected } from './membership.ts';
import type { DetectedProvider, ObservedNode } from './observation.ts';

/**
 * Finds the provider for `provider: auto` from the prefix of the nodes' provider ids. Nodes of AWS need the group
 * that config names as well, because their ids do not show whether EKS manages them. Returns a problem, with its
 * remedy, if the provider cannot be found.
 */
export function detectProvider(
  nodes: readonly ObservedNode[],
  spec: GameServerNodeSpec,
): { readonly provider: DetectedProvider } | { readonly problem: string } {
  const found = new Set(
    nodes.filter((node) => showsProvider(node, spec)).map(({ providerId }) => schemeOf(providerId)),
  );
  const [scheme, ...others] = [...found].sort();
  if (scheme === undefined) return { problem: 'the node group has no node that shows its provider: set spec.provider' };
  if (others.length > 0) {
    return {
      problem: `the nodes of the node group belong to several providers (${[scheme, ...others].join(', ')}): set spec.provider`,
    };
  }
  if (scheme === 'minikube' || scheme === 'kind') return { provider: 'minikube' };
  const cloud = cloudOfScheme(scheme);
  if (cloud !== undefined) {
    return {
      problem: `the nodes have provider ids of type ${scheme}://: set config.nodepool, and "${cloud}" for the cluster in the deployment; or use provider custom with a hook`,
    };
  }
  if (scheme !== 'aws')
    return { problem: `there is no built-in provider for nodes of ${scheme}://: use provider custom with a hook` };
  const provider = providerOfGroup(spec);
  if (provider !== undefined) return { provider };
  return {
    problem:
      'the nodes run on AWS, but config does not name their group: set config.nodegroup (a managed node group, provider eks) or config.autoScalingGroup (any other group, provider asg)',
  };
}

/**
 * True if a node can be used to detect the group's provider. Generated group names match too, as they are not resolved
 * yet.
 */
export function showsProvider(node: ObservedNode, spec: GameServerNodeSpec): boolean {
  const group = node.labels['eks.amazonaws.com/nodegroup'] ?? '';
  return isSelected(node, spec) || nodegroupsOf(spec.config).some((written) => isGeneratedFrom(written, group));
}

/**
 * True if a detected provider still matches `config` and can be used without reading the nodes. Never true for
 * minikube: a node that has just joined may have no provider id yet, and turn out to be a node of AWS a moment later.
 */
export function isDetectionReusable(
  provider: DetectedProvider,
  { config }: Pick<GameServerNodeSpec, 'config'>,
): boolean {
  if (provider === 'minikube') return false;
  return (provider === 'eks' ? nodegroupsOf(config)[0] : config.autoScalingGroup) !== undefined;
}

export function providerOfGroup({ config }: GameServerNodeSpec): 'eks' | 'asg' | undefined {
  if (nodegroupsOf(config).length > 0) return 'eks';
  return config.autoScalingGroup === undefined ? undefined : 'asg';
}

/** True for a minikube or kind cluster, which has no node pools for `config.nodepool` to name. */
export function isLocal(nodes: readonly ObservedNode[]): boolean {
  const isOfEks = ({ labels }: ObservedNode) => Object.keys(labels).some((key) => key.startsWith('eks.amazonaws.com/'));
  return (
    nodes.length > 0 &&
    nodes.every((node) => ['minikube', 'kind'].includes(schemeOf(node.providerId)) && !isOfEks(node))
  );
}

export function withoutNodegroup(spec: GameServerNodeSpec): GameServerNodeSpec {
  const { nodegroup: _, ...config } = spec.config;
  return { ...spec, config };
}

/** Returns `aws` for `aws:///…`. Minikube sets no provider id. */
function schemeOf(providerId: string): string {
  if (ec2InstanceOf({ providerId }) !== undefined) return 'aws';
  return providerId === '' ? 'minikube' : (/^([a-z0-9-]+):\/\//.exec(providerId)?.[1] ?? providerId);
}
