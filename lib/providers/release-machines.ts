import type { AutoScalingGroup } from '@aws-sdk/client-auto-scaling';
import { groupBy } from '../group-by.ts';
import type { Released } from '../node-scaler/left-machines.ts';
import { mayTerminateUnprotected } from '../node-scaler/state/zones.ts';
import { AwsCalls } from './aws-calls.ts';
import type { ProviderContext } from './context.ts';
import { isSteady, scalingGroupOf, tagOf } from './group.ts';

/**
 * Ends the scale-in protection of instances, whichever groups they are in, unless their group would then end a machine.
 * Throws CallError.
 */
export async function releaseMachines(context: ProviderContext, instances: readonly string[]): Promise<Released> {
  const calls = new AwsCalls(context);
  const found = (await calls.instances(instances)).filter(({ ProtectedFromScaleIn }) => ProtectedFromScaleIn);
  const stillProtected = new Set(found.map(({ InstanceId }) => InstanceId));
  // Auto Scaling rejects the whole request for one instance that is starting or ending.
  const changeable = found.filter(({ LifecycleState = '' }) => /^InService$|Standby$/.test(LifecycleState));
  const byGroup = groupBy(changeable, (one) => one.AutoScalingGroupName ?? '');
  const groups = byGroup.size === 0 ? [] : await calls.groupsNamed([...byGroup.keys()]);
  const released: string[] = [];
  const kept: Released['kept'][number][] = [];
  for (const group of groups) {
    const name = group.AutoScalingGroupName ?? '';
    const ids = (byGroup.get(name) ?? []).flatMap(({ InstanceId }) => InstanceId ?? []);
    if (await needsProtection(calls, name, group)) {
      kept.push({ group: name, instances: ids });
    } else {
      await calls.protect(name, ids, false);
      released.push(...ids);
    }
  }
  return { released, kept, gone: instances.filter((instance) => !stillProtected.has(instance)) };
}

/** A group that is being updated or deleted as a whole would wait for protected machines. */
async function needsProtection(calls: AwsCalls, name: string, group: AutoScalingGroup): Promise<boolean> {
  if (!mayTerminateUnprotected(scalingGroupOf({ name, group }))) return false;
  const managed = tagOf(group, 'eks:nodegroup-name');
  return isSteady({ name, group, nodegroup: managed === undefined ? undefined : await calls.nodegroup(managed) });
}
