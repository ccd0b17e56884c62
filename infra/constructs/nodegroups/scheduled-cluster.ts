import { Names, Stack, Token } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { objectsIn } from '../../../lib/installation/manifest-objects.ts';
import { manifestText, PERMISSION_MANIFESTS } from '../../../lib/installation/manifests.ts';
import type { ClusterSettings } from '../../../lib/node-scaler/clusters/cluster-settings.ts';
import type { Problem } from '../../../lib/schema.ts';
import { accessEntryOf } from '../access-entries.ts';
import { AddedGroups } from './added-groups.ts';
import { Installation } from './installation.ts';
import type { NodegroupObject } from './object.ts';
import type { EksCluster } from './props.ts';

/**
 * What a control plane has in one cluster. The access entry is in the control plane's stack, which depends on the
 * cluster's: there it would close a cycle. So are the manifests of `scheduleNodegroup`, because moving one deletes its objects.
 */
export class ScheduledCluster extends Construct {
  readonly #cluster: EksCluster;
  readonly #isListed: boolean;
  /** The names of the objects, by the kinds and names of what they schedule. */
  readonly #objects = new Map<string, string>();
  #ofScheduled: Installation | undefined;
  #ofAdded: Installation | undefined;

  /** @param isListed true if `clusters` lists it, so that other objects may still need the permissions without the call */
  constructor(plane: Construct, cluster: EksCluster, name: string, isListed: boolean) {
    super(plane, `Cluster-${Token.isUnresolved(name) ? Names.nodeUniqueId(cluster.node) : name}`);
    this.#cluster = cluster;
    this.#isListed = isListed;
  }

  /** Adds the access entry, unless `accessEntries` or an earlier call has. */
  admit(settings: ClusterSettings, roleArn: string): Construct {
    const plane = this.node.scope as Construct;
    // The id of an entry has the logical id of its cluster, which clusters of two stacks can share.
    const isAmbiguous = Token.isUnresolved(settings.name) && Stack.of(this.#cluster) !== Stack.of(this);
    const entry = accessEntryOf(plane, settings, roleArn, isAmbiguous ? this : plane);
    const { defaultChild } = this.#cluster.node;
    if (defaultChild !== undefined) entry.node.addDependency(defaultChild);
    return entry;
  }

  conflictsOf(object: NodegroupObject, groupName: string): Problem[] {
    const { name } = object;
    if (this.#objects.has(`${kindOf(object)} ${groupName}`)) {
      return [{ path: '', message: `the ${kindOf(object)} is already scheduled: put all its schedules into one call` }];
    }
    if (![...this.#objects.values()].includes(name)) return [];
    return [{ path: 'name', message: `another node group of the cluster has the name ${name}: set a different one` }];
  }

  /** The permissions that either call has installed from this stack. */
  get permissions(): Construct[] {
    return [this.#ofScheduled, this.#ofAdded].flatMap((one) => one?.permissions ?? []);
  }

  noteObject(object: NodegroupObject, groupName: string): void {
    this.#objects.set(`${kindOf(object)} ${groupName}`, object.name);
  }

  /** Applies an object of `scheduleNodegroup` or `scheduleNodePool`. */
  applyObject({ name, manifest, spec }: NodegroupObject, entry: Construct | undefined): Construct {
    const permissions = (): unknown[] => objectsIn(manifestText(...PERMISSION_MANIFESTS));
    this.#ofScheduled ??= new Installation(this, this.#cluster, permissions(), this.#isListed);
    // If the entry exists already, the deployment fails before its rollback could delete permissions that are in use.
    if (entry !== undefined) this.#ofScheduled.permissions.node.addDependency(entry);
    this.#orderDefinitions();
    const applied = this.#ofScheduled.addObject(this, `Group-${name}`, manifest);
    if (spec.provider === 'karpenter') applied.node.addDependency(this.#ofScheduled.addPoolPermissions(this));
    return applied;
  }

  /** What the groups of `addNodegroup` share. `cluster` may be another construct for the same cluster. */
  addedGroupsOf(cluster: EksCluster, prefix: string): AddedGroups {
    const added = AddedGroups.of(cluster, prefix, this.#isListed);
    if (Stack.of(added) === Stack.of(this)) this.#ofAdded = added.installation;
    this.#orderDefinitions();
    return added;
  }

  /** If kubectl ran twice at once for a definition that does not exist yet, one run would fail. */
  #orderDefinitions(): void {
    if (this.#ofAdded !== undefined) this.#ofScheduled?.definition.node.addDependency(this.#ofAdded.definition);
  }
}

function kindOf({ spec }: NodegroupObject): string {
  return spec.provider === 'karpenter' ? 'NodePool' : 'node group';
}
