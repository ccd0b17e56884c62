import type * as eks from 'aws-cdk-lib/aws-eks';
import type { Problem } from '../../../lib/schema.ts';

/** The CDK's options for a node group. `minSize` and `maxSize` are left out, because the spec has hints for them. */
const NODEGROUP_OPTIONS: ReadonlySet<string> = new Set<keyof eks.NodegroupOptions>([
  'amiType',
  'capacityType',
  'desiredSize',
  'diskSize',
  'enableNodeAutoRepair',
  'forceUpdate',
  'instanceTypes',
  'labels',
  'launchTemplateSpec',
  'maxUnavailable',
  'maxUnavailablePercentage',
  'nodegroupName',
  'nodeRole',
  'releaseVersion',
  'remoteAccess',
  'removalPolicy',
  'subnets',
  'tags',
  'taints',
]);

/** Says where to write the option instead, if `problem` is about one that belongs in the prop `nodegroup`. */
export function withOptionHint(problem: Problem): Problem {
  const [option = ''] = problem.path.split(/[.[]/);
  if (!NODEGROUP_OPTIONS.has(option)) return problem;
  const message = `unknown field: it is an option of the CDK's node group, so move it to nodegroup.${option}`;
  return { path: option, message };
}
