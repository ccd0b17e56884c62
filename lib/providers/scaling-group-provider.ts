import { CallError } from '../errors.ts';
import type { NodegroupMatch } from '../node-scaler/gameservernode/generated-names.ts';
import type { GameServerNodeSpec } from '../node-scaler/gameservernode/spec.ts';
import type { MachineToEnd } from '../node-scaler/state/actions.ts';
import type { Group, GroupUpdate, InstanceLocation } from '../node-scaler/state/observation.ts';
import type { Provider, Validation } from '../node-scaler/state/ports.ts';
import type { Problem } from '../schema.ts';
import type { EpochMs } from '../time.ts';
import type { AwsCalls } from './aws-calls.ts';
import { placeProblems } from './config-place.ts';
import { endMachines } from './end-machines.ts';
import {
  asAgentGroup,
  failedLaunchOf,
  type GroupDetails,
  isSteady,
  isUpdating,
  lacksMachines,
  launchIssueOf,
  scalingGroupOf,
} from './group.ts';
import { type Checked, checkGroup, nodegroupWarnings } from './group-checks.ts';

/** The result of looking up the group of a pool. */
export type GroupLookup =
  | { readonly kind: 'found'; readonly details: GroupDetails }
  /** EKS has the node group, but no group for it yet or any more. It must not be changed. */
  | { readonly kind: 'unsettled'; readonly status: string; readonly group: Group; readonly warning?: string }
  | { readonly kind: 'missing'; readonly problem: Problem };

/** Finds the group of a pool, by its own name or through EKS. */
export interface GroupSource {
  /** Finds the node group that the name means now. Left out if the name is always exact. */
  match?(): Promise<NodegroupMatch>;
  /** Returns the group from the one list of all groups of the cluster. */
  find(): Promise<GroupLookup>;
  /** Requests the group again, alone, and its node group from EKS if EKS manages it. */
  refresh(): Promise<GroupLookup>;
  /** True if EKS manages the group. */
  readonly managed: boolean;
  /** Path of the setting that names the group. */
  readonly path: string;
}

/** The cluster that a pool belongs to, and the spec of its object. */
export interface PoolPlace {
  readonly cluster: string;
  readonly isOfAgents?: boolean | undefined;
  readonly maxNodes?: number | undefined;
  readonly spec: Pick<GameServerNodeSpec, 'config' | 'protectFromScaleIn' | 'growDuringUpdate'>;
}

/** A pool whose machines belong to an Auto Scaling group. */
export class ScalingGroupProvider implements Provider {
  readonly capabilities = { changesSize: true };
  readonly #calls: AwsCalls;
  readonly #source: GroupSource;
  readonly #place: PoolPlace;
  readonly #now: () => EpochMs;
  #first: Promise<GroupLookup> | undefined;
  /** The group that was found last. */
  #last: GroupDetails | undefined;

  constructor(calls: AwsCalls, source: GroupSource, place: PoolPlace, now: () => EpochMs) {
    this.#calls = calls;
    this.#source = source;
    this.#place = place;
    this.#now = now;
  }

  async matchNodegroups(): Promise<NodegroupMatch[]> {
    const match = await this.#source.match?.();
    return match === undefined ? [] : [match];
  }

  async validate(): Promise<Validation> {
    const { cluster, spec } = this.#place;
    const problems = await placeProblems(spec.config, cluster, this.#calls);
    if (problems.length > 0) return { problems, warnings: [] };
    const lookup = await this.#find();
    if (lookup.kind === 'missing') return { problems: [lookup.problem], warnings: [] };
    if (lookup.kind === 'found') return checkGroup(lookup.details, this.#checked);
    return { problems: [], warnings: lookup.warning === undefined ? [] : [lookup.warning] };
  }

  async describe(): Promise<Group> {
    return this.#groupIn(await this.#find());
  }

  async inspect(): Promise<Group> {
    return this.#groupIn(await this.#refresh());
  }

  async locate(instances: readonly string[]): Promise<ReadonlyMap<string, InstanceLocation>> {
    const name = await this.#groupName();
    const found = new Map((await this.#calls.instances(instances)).map((one) => [one.InstanceId, one]));
    return new Map(
      instances.map((instance): [string, InstanceLocation] => {
        const group = found.get(instance)?.AutoScalingGroupName;
        if (group === undefined) return [instance, 'gone'];
        return [instance, group === name ? 'here' : 'elsewhere'];
      }),
    );
  }

  /** Never lowers the capacity: an increase that was computed from an old capacity could be a decrease. */
  async increase({ by, from }: { readonly by: number; readonly from?: number }): Promise<void> {
    if (!Number.isSafeInteger(by) || by <= 0) {
      throw new CallError(
        'rejected',
        'FieldValueInvalid',
        `increase_size: expected a whole number of at least 1, got ${by}`,
      );
    }
    const details = changeable(await this.#refresh(), this.#place.spec.growDuringUpdate);
    const { name } = details;
    const { desired, max } = scalingGroupOf(details);
    if (from !== undefined && desired !== from) {
      const message = `the desired capacity of group ${name} changed from ${from} to ${desired}: something else is changing it`;
      throw new CallError('conflict', 'DesiredCapacityChanged', message);
    }
    if (desired + by > max) {
      const message = `increase_size: ${desired} and ${by} more exceed the maximum of ${max} of group ${name}`;
      throw new CallError('rejected', 'FieldValueInvalid', message);
    }
    await this.#calls.setDesired(name, desired + by);
  }

  async endMachine({ node, instance, keepsSize }: MachineToEnd): Promise<void> {
    if (instance === undefined) {
      const message = `node ${node} has no provider id of an instance (aws:///zone/i-…), so its machine is not terminated: set spec.providerID of the node`;
      throw new CallError('rejected', 'InstanceUnknown', message);
    }
    const failures = await endMachines(this.#calls, await this.#groupName(), [instance], keepsSize);
    const failure = failures.get(instance);
    if (failure !== undefined) throw failure;
  }

  async protect(instances: readonly string[], isProtected: boolean): Promise<void> {
    await this.#calls.protect(await this.#groupName(), instances, isProtected);
  }

  async currentUpdate(): Promise<GroupUpdate | undefined> {
    const { nodegroupName: nodegroup = '', status, health } = this.#last?.nodegroup ?? {};
    const update = status === 'UPDATING' ? await this.#calls.updateInProgress(nodegroup) : undefined;
    if (update === undefined) return undefined;
    const errors = [
      ...(update.errors ?? []).map(({ errorCode, errorMessage }) => `${errorCode}: ${errorMessage}`),
      ...(health?.issues ?? []).map(({ code, message }) => `${code}: ${message}`),
    ];
    return { nodegroup, id: update.id ?? '', since: (update.createdAt?.getTime() ?? this.#now()) as EpochMs, errors };
  }

  get #checked(): Checked {
    const { managed, path } = this.#source;
    const { cluster, spec, isOfAgents } = this.#place;
    return { cluster, managed, path, protects: spec.protectFromScaleIn !== false, isOfAgents };
  }

  #find(): Promise<GroupLookup> {
    this.#first ??= this.#source.find();
    return this.#remembered(this.#first);
  }

  #refresh(): Promise<GroupLookup> {
    return this.#remembered(this.#source.refresh());
  }

  async #remembered(finding: Promise<GroupLookup>): Promise<GroupLookup> {
    const lookup = await finding;
    if (lookup.kind === 'found') this.#last = lookup.details;
    return lookup;
  }

  async #groupName(): Promise<string> {
    return (this.#last ?? changeable(await this.#find())).name;
  }

  async #groupIn(lookup: GroupLookup): Promise<Group> {
    if (lookup.kind === 'unsettled') return lookup.group;
    const details = existing(lookup);
    const launches = lacksMachines(details) ? await this.#readLaunches(details.name) : undefined;
    const shortage = launches && (launches.failure ?? launchIssueOf(details.nodegroup));
    const group = {
      ...scalingGroupOf(details, shortage),
      nodegroupWarnings: nodegroupWarnings(details, this.#checked),
      ...(launches?.unread && { readWarnings: [launches.unread] }),
    };
    return this.#place.isOfAgents ? asAgentGroup(group, details, this.#place.maxNodes) : group;
  }

  /** A failure to read this stops nothing. Other groups then wait for this one as if it could launch machines. */
  async #readLaunches(name: string): Promise<{ readonly failure?: string | undefined; readonly unread?: string }> {
    try {
      return { failure: failedLaunchOf(await this.#calls.activities(name), this.#now()) };
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      return {
        unread: `group ${name} lacks machines, and its launch failures could not be read: ${error.code}: ${error.message}`,
      };
    }
  }
}

function existing(lookup: Exclude<GroupLookup, { kind: 'unsettled' }>): GroupDetails {
  if (lookup.kind === 'found') return lookup.details;
  throw new CallError('rejected', 'GroupNotFound', lookup.problem.message);
}

/** The group, if it may be changed now; otherwise throws CallError. */
function changeable(lookup: GroupLookup, duringUpdate = false): GroupDetails {
  if (lookup.kind === 'unsettled') {
    const message = `the node group is ${lookup.status}: EKS is changing it, so it is left alone until that is done`;
    throw new CallError('conflict', 'GroupNotSteady', message);
  }
  const details = existing(lookup);
  if (isSteady(details) || (duringUpdate && isUpdating(details))) return details;
  const status = details.nodegroup?.status ?? details.group.Status ?? '';
  const message = `group ${details.name} is ${status}: it is left alone until that is done`;
  throw new CallError('conflict', 'GroupNotSteady', message);
}
