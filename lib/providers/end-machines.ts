import { awsError, isInstanceUnknown } from '../aws/call-errors.ts';
import { CallError } from '../errors.ts';
import { lifecyclePhaseOf } from '../node-scaler/state/node-pool.ts';
import type { AwsCalls } from './aws-calls.ts';

/**
 * Ends `instances` of the group `name`, one after the other, each lowering the group's desired capacity by one. All are
 * looked up first, because Auto Scaling would end an instance of any group. Instances that are gone or terminating
 * count as ended. Returns the failures by instance; one failure does not stop the others.
 * @param keepsSize true to leave the desired capacity as it is
 */
export async function endMachines(
  calls: Pick<AwsCalls, 'instances' | 'terminate'>,
  name: string,
  instances: readonly string[],
  keepsSize = false,
): Promise<ReadonlyMap<string, CallError>> {
  const found = await calls.instances(instances);
  const failures = new Map<string, CallError>();
  for (const instance of instances) {
    const known = found.find(({ InstanceId }) => InstanceId === instance);
    if (known === undefined) continue;
    const { AutoScalingGroupName = '', LifecycleState } = known;
    if (AutoScalingGroupName !== name) {
      const message = `instance ${instance} belongs to group ${AutoScalingGroupName}, not to ${name}: it is not terminated`;
      failures.set(instance, new CallError('rejected', 'InstanceNotInGroup', message));
      continue;
    }
    const life = /^Detach/.test(LifecycleState ?? '') ? 'held' : lifecyclePhaseOf(LifecycleState);
    if (life === 'leaving') continue;
    if (life === 'held') {
      const message = `instance ${instance} is ${LifecycleState} and not counted in the desired capacity, which would be lowered: put it into service again`;
      failures.set(instance, new CallError('rejected', 'InstanceHeld', message));
      continue;
    }
    const failure = await terminate(calls, instance, keepsSize);
    if (failure !== undefined) failures.set(instance, failure);
  }
  return failures;
}

async function terminate(
  calls: Pick<AwsCalls, 'terminate'>,
  instance: string,
  keepsSize: boolean,
): Promise<CallError | undefined> {
  try {
    await calls.terminate(instance, keepsSize);
    return undefined;
  } catch (error) {
    const ours = awsError(error);
    return isInstanceUnknown(ours) ? undefined : ours;
  }
}
