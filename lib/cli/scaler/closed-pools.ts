import { tryCall } from '../../node-scaler/context/tick-context.ts';
import { KARPENTER_POOL_LABEL } from '../../node-scaler/gameservernode/karpenter-spec.ts';
import { nodePoolOf } from '../../node-scaler/gameservernode/pool-targets.ts';
import { isKarpenterController, openPoolCommand } from '../../node-scaler/state/karpenter.ts';
import type { Cluster } from '../../node-scaler/state/ports.ts';

/** Warns of each closed NodePool that none of `objects` names, as after Berth was removed at night. */
export async function checkClosedPools(
  cluster: Cluster,
  objects: readonly { readonly spec: unknown }[],
): Promise<{ readonly warnings?: readonly string[] }> {
  const listed = await tryCall(async () => cluster.karpenter?.list());
  if (!listed.ok) {
    const warning = `Karpenter's NodePools were not checked, because they could not be listed: ${listed.error.message}`;
    // The API server also denies the list of a kind that it does not have.
    return (await showsKarpenter(cluster)) ? { warnings: [warning] } : {};
  }
  const named = objects.map(({ spec }) => nodePoolOf(spec));
  const warnings = (listed.value ?? [])
    .filter(({ name, isClosed }) => isClosed && !named.includes(name))
    .map(
      ({ name }) =>
        `the NodePool ${name} launches no machines, because its limits.pods is 0, and no GameServerNode names it. To open it, run ${openPoolCommand(name)}`,
    );
  return warnings.length === 0 ? {} : { warnings };
}

async function showsKarpenter(cluster: Cluster): Promise<boolean> {
  const snapshot = await tryCall(() => cluster.snapshot());
  if (!snapshot.ok) return false;
  const { nodes, pods } = snapshot.value;
  return nodes.some(({ labels }) => KARPENTER_POOL_LABEL in labels) || pods.some(isKarpenterController);
}
