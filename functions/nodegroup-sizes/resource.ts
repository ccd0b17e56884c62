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

/** A machine is in service before its node is ready, which only Kubernetes knows. */
const JOIN_SECONDS = 120;

/** The most instances that one request for protection may name. */
const INSTANCES_PER_REQUEST = 50;

export async function createSizes(ports: SizesPorts, group: SizedGroup): Promise<void> {
  if (!(await setSizes(ports, group))) throw new Error(`node group ${group.name} has been deleted: deploy again`);
}

/** @param former the group that the resource has stood for so far. CloudFormation deletes it later, if it is another one */
export async function updateSizes(ports: SizesPorts, group: SizedGroup, former: string): Promise<void> {
  const replaced = former === group.name ? undefined : await ports.groups.scalingGroup(former);
  if (!(await setSizes(ports, { ...group, start: replaced?.DesiredCapacity ?? 0 }))) {
    // A failure would also fail the rollback, and block the stack. The node scaler reports the missing group.
    ports.warn(`node group ${group.name} does not exist, so its limits were not set`);
  } else if (replaced !== undefined) {
    await awaitMachines(ports, group.name, former);
  }
}

/** EKS deletes a group by setting its size to zero, and would wait in vain for machines that are protected from scale-in. */
export async function removeScaleInProtection(ports: SizesPorts, name: string): Promise<void> {
  for (;;) {
    const group = await ports.groups.scalingGroup(name);
    // Auto Scaling refuses to change the protection of a machine that is starting or ending.
    const ids = machinesOf(group, /^InService$|Standby$/).flatMap(
      (one) => (one.ProtectedFromScaleIn && one.InstanceId) || [],
    );
    if (group === undefined || ids.length === 0) return;
    const awaited = `the machines of node group ${name} to lose their protection from scale-in`;
    try {
      await ports.groups.removeProtection(group, ids.slice(0, INSTANCES_PER_REQUEST));
      await ports.pause(awaited, 1);
    } catch (error) {
      // One machine that has just begun to end fails the whole request.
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

/** Waits until the new group can take over. Machines that the former group lacks itself are not waited for. */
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
