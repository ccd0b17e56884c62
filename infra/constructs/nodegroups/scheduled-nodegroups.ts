import { Annotations, Stack, Token } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import { Construct } from 'constructs';
import { askedSizes } from '../../../lib/node-scaler/gameservernode/asked-sizes.ts';
import { type ClusterSettings, isOnEks } from '../../../lib/node-scaler/state/cluster-settings.ts';
import { systemClock } from '../../../lib/time.ts';
import { propsError } from '../read-props.ts';
import { clusterFacts, groupFacts } from './eks-facts.ts';
import { objectFor } from './object.ts';
import type { BerthNodegroupProps, EksCluster, EksNodegroup } from './props.ts';
import { ScheduledCluster } from './scheduled-cluster.ts';
import { clusterTraps, type Setup, sizeTraps, warningsOf } from './traps.ts';

/** What scheduled node groups need of their control plane. */
interface Plane {
  readonly scope: Construct & ec2.IConnectable;
  readonly roleArn: string;
  readonly vpcId: string | undefined;
  clusters(): readonly ClusterSettings[];
  /** Adds a cluster, or replaces the one with the same name and region. */
  putCluster(cluster: ClusterSettings): void;
}

/** The work of `scheduleNodegroup`. */
export class ScheduledNodegroups {
  readonly #plane: Plane;
  readonly #clusters = new Map<string, ScheduledCluster>();

  constructor(plane: Plane) {
    this.#plane = plane;
  }

  /** @throws SettingsError with every problem, before anything is added */
  add(nodegroup: EksNodegroup, props: BerthNodegroupProps): Construct {
    const { scope, roleArn, vpcId } = this.#plane;
    const cluster = clusterOf(scope, nodegroup, props?.cluster);
    const [facts, group] = [clusterFacts(cluster), groupFacts(nodegroup)];
    const listed = this.#listed([facts.name, cluster.clusterName]);
    const needsEntry = props?.accessEntry !== false && listed?.roleArn === undefined;
    const setup: Setup = {
      cluster: facts,
      group,
      vpcId,
      needsEntry,
      omitsDesiredSize: props?.omitDesiredSize === true,
    };
    const object = objectFor(nodegroup, group.name, props);
    if ('problems' in object) throw propsError(nodegroup, [...clusterTraps(setup), ...object.problems]);
    const earlier = this.#clusters.get(facts.name);
    const problems = [
      ...clusterTraps(setup),
      ...sizeTraps(setup, askedSizes(object.spec, systemClock())),
      ...(earlier?.conflictsOf(object, group.name) ?? []),
    ];
    if (problems.length > 0) throw propsError(nodegroup, problems);

    const bare = listed ?? { name: facts.name, region: Stack.of(scope).region, groups: [], pools: [] };
    const settings = withPool(bare, object.spec.config.pool);
    if (settings !== listed) this.#plane.putCluster(settings);
    const scheduled = earlier ?? new ScheduledCluster(scope, cluster, facts.name, listed !== undefined);
    this.#clusters.set(facts.name, scheduled);
    if (needsEntry) scheduled.admit(settings, roleArn);
    if (vpcId !== undefined && vpcId === facts.privateVpcId) {
      scope.connections.allowTo(cluster, ec2.Port.HTTPS, 'Berth: the node scaler');
      // The outbound half of the rule is needed only by a security group that limits outbound traffic.
      Annotations.of(scope).acknowledgeWarning('@aws-cdk/aws-ec2:ipv4IgnoreEgressRule');
    }
    const applied = scheduled.add(object, group.name);
    if (group.resource !== undefined) applied.node.addDependency(group.resource);
    // Source: EKS API Reference, NodegroupScalingConfig. Removing the property from a template changes no size.
    if (setup.omitsDesiredSize) group.resource?.addPropertyDeletionOverride('ScalingConfig.DesiredSize');
    const warnings = [...warningsOf(setup), ...object.warnings.map((message) => ['berth:spec', message] as const)];
    for (const [id, message] of warnings) Annotations.of(nodegroup).addWarningV2(id, message);
    return applied;
  }

  /** The control plane's entry for the cluster with one of `names`. A second one would keep the function from starting. */
  #listed(names: readonly string[]): ClusterSettings | undefined {
    const { region } = Stack.of(this.#plane.scope);
    const namesakes = this.#plane.clusters().filter((one) => isOnEks(one) && names.includes(one.name));
    const here = namesakes.find((one) => one.region === region || Token.isUnresolved(one.name));
    if (here !== undefined || !namesakes.some((one) => Token.isUnresolved(one.region + region))) return here;
    const message = `it lists a cluster ${names[0]}, which may be that of the node group or one in another region: give the stack an env, and write each region as text`;
    throw propsError(this.#plane.scope, [{ path: 'clusters', message }]);
  }
}

function withPool(cluster: ClusterSettings, pool: string | undefined): ClusterSettings {
  if (pool === undefined || cluster.pools.some((one) => one === pool || one === '*')) return cluster;
  return { ...cluster, pools: [...cluster.pools, pool] };
}

function clusterOf(plane: Construct, nodegroup: EksNodegroup, given: EksCluster | undefined): EksCluster {
  if (!(Construct.isConstruct(nodegroup) && 'env' in nodegroup && typeof nodegroup.nodegroupName === 'string')) {
    const message = 'expected a Nodegroup of aws-eks or aws-eks-v2, such as cluster.addNodegroupCapacity returns';
    throw propsError(plane, [{ path: 'scheduleNodegroup', message }]);
  }
  const rejected = (message: string): Error => propsError(nodegroup, [{ path: 'cluster', message }]);
  const cluster = (nodegroup as { readonly cluster?: EksCluster }).cluster ?? given;
  if (typeof cluster?.addManifest !== 'function') {
    throw rejected('an imported node group does not know its cluster: give the construct of the cluster');
  }
  if (given !== undefined && given !== cluster) {
    throw rejected(`the node group belongs to ${cluster.node.path}: remove the prop`);
  }
  const [its, own] = [Stack.of(cluster).environment, Stack.of(plane).environment];
  if (its === own) return cluster;
  throw rejected(`it is deployed to ${its}, but the control plane is deployed to ${own}: give both the same env`);
}
