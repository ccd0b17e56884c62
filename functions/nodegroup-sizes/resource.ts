import { type AutoScalingGroup, AutoScalingServiceException } from '@aws-sdk/client-auto-scaling';
import type { NodegroupApi } from './groups.ts';
import { scalingConfigFor, type WantedSizes } from './scaling-config.ts';

/** The custom resource that gives a node group of `addNodegroup` its sizes. Every step can be repeated. */

export interface SizesPorts {
  readonly groups: NodegroupApi;
  /** Pauses, and throws if the time is up. `awaited` completes the sentence "It was waiting for …". */
  pause(awaited: string, seconds: number): Promise<void>;
  warn(message: string): void;
}

export interface SizedGroup extends WantedSizes {
  readonly name: string;
}

const POLL_SECONDS = 10;

/** How long to wait for InService instances to become Ready nodes. This function cannot ask Kubernetes. */
const JOIN_SECONDS = 120;

/** The maximum number of instances in one SetInstanceProtection request. */
const INSTANCES_PER_REQUEST = 50;

export async function createSizes(ports: SizesPorts, group: SizedGroup): Promise<void> {
  if (!(await setSizes(ports, group))) throw new Error(`node group ${group.name} has been deleted: deploy again`);
}

/**
 * Updates a node group's limits. If it replaces another group, it takes over that size and waits for its instances.
 * @param former the node group's name before this update. If it differs, CloudFormation deletes that group later
 */
export async function updateSizes(ports: SizesPorts, group: SizedGroup, former: string): Promise<void> {
  const replaced = former === group.name ? undefined : await ports.groups.scalingGroup(former);
  if (!(await setSizes(ports, { ...group, start: replaced?.DesiredCapacity ?? 0 }))) {
    // A failure would also fail the rollback, and block the stack. The node scaler reports the missing group.
    ports.warn(`node group ${group.name} does not exist, so its limits were not set`);
  } else if (replaced !== undefined) {
    await awaitMachines(ports, group.name, former);
  }
}

/**
 * Removes scale-in protection from a node group's instances. EKS deletes a group by scaling it to zero, and would wait
 * in vain for protected ones.
 */
export async function removeScaleInProtection(ports: SizesPorts, name: string): Promise<void> {
  for (;;) {
    const group = await ports.groups.scalingGroup(name);
    // Auto Scaling refuses to change the protection of an instance that is launching or terminating.
    const ids = machinesOf(group, /^InService$|Standby$/).flatMap(
      (one) => (one.ProtectedFromScaleIn && one.InstanceId) || [],
    );
    if (group === undefined || ids.length === 0) return;
    const awaited = `the machines of node group ${name} to lose their protection from scale-in`;
    try {
      await ports.groups.removeProtection(group, ids.slice(0, INSTANCES_PER_REQUEST));
      await ports.pause(awaited, 1);
    } catch (error) {
      // One instance that has just begun to terminate fails the whole request, so list them again and retry.
      if (!(error instanceof AutoScalingServiceException && error.name === 'ValidationError')) throw error;
      await ports.pause(`${awaited} (${error.message})`, POLL_SECONDS);
    }
  }
}

/** Returns false if the group is gone. */
async function setSizes(ports: SizesPorts, wanted: SizedGroup): Promise<boolean> {
  const { groups } = ports;
  for (;;) {
    const nodegroup = await groups.nodegroup(wanted.name);
    if (nodegroup === undefined || nodegroup.status === 'DELETING') return false;
    let reason = '';
    // EKS raises the sizes during an update, and restores them afterwards.
    if (nodegroup.status !== 'UPDATING' && nodegroup.status !== 'CREATING') {
      const recorded = nodegroup.scalingConfig ?? {};
      const size = (await groups.scalingGroup(wanted.name))?.DesiredCapacity ?? recorded.desiredSize ?? 0;
      const config = scalingConfigFor(wanted, { recorded, size });
      if (config === undefined) return true;
      const { id, refusal } = await groups.startUpdate(wanted.name, config);
      if (id !== undefined) {
        await awaitUpdate(ports, wanted.name, id);
        return true;
      }
      if (refusal !== undefined) reason = ` (${refusal})`;
    }
    await ports.pause(
      `EKS to accept a change of node group ${wanted.name}, which is ${nodegroup.status}${reason}`,
      POLL_SECONDS,
    );
  }
}

async function awaitUpdate(ports: SizesPorts, name: string, updateId: string): Promise<void> {
  for (;;) {
    await ports.pause(`EKS to finish the update ${updateId} of node group ${name}`, POLL_SECONDS);
    const { status = 'InProgress', errors = [] } = (await ports.groups.describeUpdate(name, updateId)) ?? {};
    if (status === 'Successful') return;
    if (status === 'InProgress') continue;
    const causes = errors.map(({ errorCode, errorMessage }) => `${errorCode}: ${errorMessage}`).join('; ');
    throw new Error(`EKS could not set the sizes of node group ${name}: ${causes || status}`);
  }
}

/** Waits until the new node group has as many InService instances as the former one, up to its desired capacity. */
async function awaitMachines(ports: SizesPorts, name: string, former: string): Promise<void> {
  for (;;) {
    const [group, replaced] = await Promise.all([ports.groups.scalingGroup(name), ports.groups.scalingGroup(former)]);
    const needed = Math.min(machinesOf(replaced, /^InService$/).length, group?.DesiredCapacity ?? 0);
    const running = machinesOf(group, /^InService$/).length;
    if (needed === 0) return;
    if (running >= needed) return ports.pause(`the nodes of node group ${name} to join`, JOIN_SECONDS);
    const advice = `the activities of the Auto Scaling group ${group?.AutoScalingGroupName} say why`;
    await ports.pause(`the machines of node group ${name}, which has ${running} of ${needed}: ${advice}`, POLL_SECONDS);
  }
}

function machinesOf(group: AutoScalingGroup | undefined, state: RegExp): NonNullable<AutoScalingGroup['Instances']> {
  return (group?.Instances ?? []).filter(({ LifecycleState = '' }) => state.test(LifecycleState));
}
