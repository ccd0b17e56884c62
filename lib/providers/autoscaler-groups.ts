import type { AutoscalerGroups, GrowableGroup } from '../node-scaler/state/ports.ts';
import { DISCOVERY_TAG } from '../node-scaler/state/shared-group.ts';
import type { AwsCalls } from './aws-calls.ts';
import { listedNodegroupOf, tagOf, taintsOf } from './group.ts';

export function autoscalerGroupsOf(calls: AwsCalls): AutoscalerGroups {
  return {
    async isOpen(name) {
      const [group] = await calls.groupsNamed([name]);
      // Auto Scaling sets a status only while it deletes a group.
      return group === undefined || group.Status ? undefined : tagOf(group, DISCOVERY_TAG) !== undefined;
    },
    setOpen: (name, isOpen) => calls.setTag(name, DISCOVERY_TAG, isOpen ? 'true' : undefined),
    async listGrowable(shared) {
      const growable: GrowableGroup[] = [];
      for (const group of await calls.managedGroups()) {
        const { name } = listedNodegroupOf(group);
        const isFound = tagOf(group, DISCOVERY_TAG) !== undefined || shared.includes(name);
        if (!isFound || (group.DesiredCapacity ?? 0) >= (group.MaxSize ?? 0)) continue;
        const nodegroup = await calls.nodegroup(name);
        if (nodegroup !== undefined)
          growable.push({ name, labels: nodegroup.labels ?? {}, taints: taintsOf(nodegroup) });
      }
      return growable;
    },
  };
}
