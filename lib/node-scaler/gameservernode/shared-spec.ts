import type { Problem } from '../../schema.ts';
import { type SpecFields, sizeFieldsIn } from './karpenter-spec.ts';

/**
 * Validates the spec of a group that is shared with Cluster Autoscaler. Its target is a minimum, and 0 switches the
 * group off.
 */

type Config = Readonly<Record<string, string>>;

const NOT_IF_SHARED = 'does not apply to a group that is shared with Cluster Autoscaler';

/** True if Berth and Cluster Autoscaler take turns to size the group. */
export function isShared({ config }: { readonly config?: Config | undefined }): boolean {
  return config?.clusterAutoscaler === 'true';
}

export function sharedSpecProblems(spec: SpecFields & { readonly config: Config }): Problem[] {
  const message = `${NOT_IF_SHARED}, which chooses the nodes up to the group's maximum: remove it`;
  return isShared(spec) ? sizeFieldsIn(spec).map((path) => ({ path, message })) : [];
}

export function* sharedKeyProblems(
  provider: string,
  config: Config,
): Generator<readonly [key: string, message: string]> {
  const { clusterAutoscaler = 'false', nodegroup, nodegroups, nodepool } = config;
  if (!/^(true|false)$/.test(clusterAutoscaler)) yield ['clusterAutoscaler', 'expected "true" or "false"'];
  if (!isShared({ config })) return;
  const isEks = provider === 'eks' || (provider === 'auto' && nodegroup !== undefined && nodepool === undefined);
  if (!isEks) {
    yield ['clusterAutoscaler', 'applies only to a managed node group of EKS: remove it, or set provider: eks'];
    return;
  }
  if (nodegroups !== undefined)
    yield ['nodegroups', `${NOT_IF_SHARED}: write one object for each group, with nodegroup`];
  for (const key of ['nodeSelector', 'pool', 'replaceIneligible']) {
    if (config[key] !== undefined) yield [key, `${NOT_IF_SHARED}: remove it`];
  }
}
