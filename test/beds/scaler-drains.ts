import type { PoolStatus } from '../../lib/node-scaler/report/status.ts';
import { stepAnnotations } from '../../lib/node-scaler/state/steps.ts';
import type { ScalerBed } from './scaler.ts';
import { aNode } from './scaler-plain.ts';
import { nextTick } from './scaler-pool.ts';

/** Sets up and observes the drains of a `ScalerBed`. */

/** Adds the node `system`, which belongs to another group and stays. */
export function addSystemNode({ world }: ScalerBed): void {
  world.nodes.set('system', aNode('system', { labels: {}, providerId: 'aws:///eu-west-1a/i-99' }));
}

/** Gives the group a range, and turns the drain of a node into a shrink step that moves its present pods. */
export function inShrinkStep(bed: ScalerBed, node: string): void {
  bed.extra.maxReplicas = bed.world.nodes.size;
  const pods = [...bed.world.pods.values()].filter(({ nodeName }) => nodeName === node);
  for (const [key, value] of Object.entries(stepAnnotations(pods))) bed.annotate(node, key, value ?? undefined);
}

export function waitOn({ status }: { readonly status: PoolStatus }, node: string): string | undefined {
  return status.drains?.find((one) => one.node === node)?.waitsFor;
}

/** Runs the next tick. True if it notes a drain as stuck, so that the tick after it would cancel that drain. */
export async function isStuck(bed: ScalerBed): Promise<boolean> {
  bed.memory = {};
  await nextTick(bed);
  return bed.memory.refusals !== undefined;
}
