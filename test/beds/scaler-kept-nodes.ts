import { onTestFinished } from 'vitest';
import type { Machine } from '../../sim/eks/machines.ts';
import type { ScalingGroup } from '../../sim/eks/scaling-group.ts';
import { NightBed } from '../nights/bed.ts';
import { MADE_UP } from '../nights/cases/apps.ts';
import { type App, COREDNS, type Group } from '../nights/night.ts';

/** A small database on the disk of the first node. */
export const LOCAL_DB: App = { name: 'db', kind: 'StatefulSet', volume: 'local', cpu: 200, on: [0] };

/** The group `workers` with three nodes and no schedule, for tests of the nodes that stay. Its drains take few ticks. */
export async function startWithKeptNode(
  apps: readonly App[],
  more: Partial<Group> = {},
  others: Record<string, Group> = {},
) {
  const workers = { nodes: 3, replicas: 3, ignoreBudgetsAtZero: true, loadBalancerSeconds: 0, ...more };
  const dns = { ...COREDNS, minAvailable: undefined };
  const bed = await NightBed.start({
    name: 'kept',
    source: MADE_UP,
    groups: { workers, ...others },
    apps: [dns, ...apps],
    aws: {},
  });
  onTestFinished(() => bed.world.close());
  const { store, content, machines, nodegroups } = bed.cluster;
  const scaling = nodegroups.get('workers')?.group as ScalingGroup;
  const first = machines.list() as [Machine, Machine, ...Machine[]];
  return {
    bed,
    scaling,
    /** The machines at the start. */
    first,
    runs: ({ instance }: Machine): boolean =>
      machines.list().some((one) => one.instance === instance && one.running && one.ending === undefined),
    protectedMachines: (): string[] =>
      [...scaling.instances.values()].filter((one) => one.protectedFromScaleIn).map(({ id }) => id),
    available: (name: string): number => bed.workloads.available(bed.workloads.named(name)),
    /** The reason and the message of the condition Degraded. Empty if there is no alarm. */
    alarm(): string {
      const conditions: Record<string, string>[] = store.get('gameservernodes', 'workers')?.status.conditions ?? [];
      const degraded = conditions.find(({ type, status }) => type === 'Degraded' && status === 'True');
      return degraded ? `${degraded.reason}: ${degraded.message}` : '';
    },
    edit: (fields: object) =>
      content.change('gameservernodes', 'workers', (one) => ({ ...one, spec: { ...one.spec, ...fields } })),
    annotate: ({ node }: Machine, annotation: string) =>
      content.change('nodes', node, (one) => ({
        ...one,
        metadata: { ...one.metadata, annotations: { ...one.metadata.annotations, [annotation]: 'true' } },
      })),
    recommend: ({ instance }: Machine) => machines.announce(instance, 'rebalance-recommendation'),
    /** Runs a tick every `stride` minutes. */
    async run(minutes: number, stride = 1): Promise<void> {
      for (const end = bed.minute + minutes; bed.minute < end; ) {
        const from = bed.minute;
        await bed.tick();
        bed.advanceTo(from + 0.5);
        bed.advanceTo(from + stride);
      }
    },
  };
}

export type KeptNodeBed = Awaited<ReturnType<typeof startWithKeptNode>>;
