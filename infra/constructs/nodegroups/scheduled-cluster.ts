import { Names, RemovalPolicy, Stack, Token } from 'aws-cdk-lib';
import type * as eks from 'aws-cdk-lib/aws-eks';
import { Construct } from 'constructs';
import { objectsIn } from '../../../lib/installation/manifest-objects.ts';
import { manifestText, PERMISSION_MANIFESTS } from '../../../lib/installation/manifests.ts';
import type { ClusterSettings } from '../../../lib/node-scaler/state/cluster-settings.ts';
import type { Problem } from '../../../lib/schema.ts';
import { accessEntryOf } from '../access-entries.ts';
import { manifestClassOf } from './eks-facts.ts';
import type { NodegroupObject } from './object.ts';
import type { EksCluster } from './props.ts';

/**
 * What a control plane installs in one cluster. It is all in the control plane's stack, which depends on the cluster's:
 * in the cluster's stack, the access entry would close a cycle.
 */
export class ScheduledCluster extends Construct {
  readonly #cluster: EksCluster;
  readonly #permissions: Construct;
  /** The names of the objects, by those of their node groups. */
  readonly #objects = new Map<string, string>();

  /** @param isListed true if `clusters` lists it, so that other objects may still need the permissions without the call */
  constructor(plane: Construct, cluster: EksCluster, name: string, isListed: boolean) {
    super(plane, `Cluster-${Token.isUnresolved(name) ? Names.nodeUniqueId(cluster.node) : name}`);
    this.#cluster = cluster;
    // Deleting the definition would delete every object of its kind, also those of other authors.
    const definition = this.#apply('Definition', objectsIn(manifestText('crd')), {
      overwrite: true,
      removalPolicy: RemovalPolicy.RETAIN,
    });
    this.#permissions = this.#apply('Permissions', objectsIn(manifestText(...PERMISSION_MANIFESTS)), {
      overwrite: true,
      removalPolicy: isListed ? RemovalPolicy.RETAIN : RemovalPolicy.DESTROY,
    });
    // This step between the definition and the objects also gives the API server time to serve the new kind.
    this.#permissions.node.addDependency(definition);
  }

  /** Adds the access entry, unless `accessEntries` or an earlier call has. */
  admit(settings: ClusterSettings, roleArn: string): void {
    const plane = this.node.scope as Construct;
    // The id of an entry has the logical id of its cluster, which clusters of two stacks can share.
    const isAmbiguous = Token.isUnresolved(settings.name) && Stack.of(this.#cluster) !== Stack.of(this);
    const entry = accessEntryOf(plane, settings, roleArn, isAmbiguous ? this : plane);
    const { defaultChild } = this.#cluster.node;
    if (defaultChild !== undefined) entry.node.addDependency(defaultChild);
    // If the entry exists already, the deployment fails before its rollback could delete permissions that are in use.
    this.#permissions.node.addDependency(entry);
  }

  conflictsOf({ name }: NodegroupObject, groupName: string): Problem[] {
    if (this.#objects.has(groupName)) {
      return [{ path: '', message: 'the node group is already scheduled: put all its schedules into one call' }];
    }
    if (![...this.#objects.values()].includes(name)) return [];
    return [{ path: 'name', message: `another node group of the cluster has the name ${name}: set a different one` }];
  }

  /** An existing object is not overwritten: it is somebody else's, or CloudFormation is about to delete it under an old id. */
  add({ name, manifest }: NodegroupObject, groupName: string): Construct {
    this.#objects.set(groupName, name);
    const applied = this.#apply(`Group-${name}`, [manifest], {});
    applied.node.addDependency(this.#permissions);
    return applied;
  }

  #apply(id: string, objects: unknown[], options: Partial<eks.KubernetesManifestProps>): Construct {
    const Manifest = manifestClassOf(this.#cluster);
    const cluster = this.#cluster as eks.ICluster;
    return new Manifest(this, id, { cluster, manifest: objects as object[], prune: false, ...options });
  }
}
