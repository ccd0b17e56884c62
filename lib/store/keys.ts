import type { NodeId, PoolName, ServiceId } from '../ids.ts';
import { shardOf } from '../model/shard.ts';

/** Formats of composed keys. No id contains a `#`, so two different composed keys are never equal. */

/** Partition of the accounts of a shard. A consistent query of it reads nothing but accounts. */
export function accountPartition(pool: PoolName, shard: number): string {
  return `${pool}#${shard}`;
}

/**
 * Partition of the profiles of a shard. It is apart from the accounts, which every placement writes and every worker
 * reads.
 */
export function profilePartition(pool: PoolName, shard: number): string {
  return `${pool}#${shard}#profile`;
}

/** Partition of a shard's heartbeats. They are apart from the accounts, so that they never conflict with a plan. */
export function heartbeatPartition(pool: PoolName, shard: number): string {
  return `${pool}#${shard}#heartbeat`;
}

/** Partition of the by-node index for the ended tasks of global services, which are removed with their node. */
export function nodeHistoryKey(pool: PoolName, node: NodeId): string {
  return `${pool}#${node}#history`;
}

/** Partition of the by-node index for the tasks that have not both ended and released their resources. */
export function poolNodeKey(pool: PoolName, node: NodeId): string {
  return `${pool}#${node}`;
}

/** Partitions of the by-service index for each service. DynamoDB holds one partition to 1,000 writes a second. */
export const SERVICE_PARTITIONS = 8;

/** Partition of the by-service index of tasks. `partition` is from 0 to `SERVICE_PARTITIONS` - 1. */
export function servicePartition(pool: PoolName, service: ServiceId, partition: number): string {
  return `${pool}#${service}#${partition}`;
}

/** Which of its service's partitions lists the tasks of a slot. A slot has a number, or else a node. */
export function servicePartitionOf({
  slot,
  nodeId,
}: {
  readonly slot?: number | undefined;
  readonly nodeId?: NodeId | undefined;
}): number {
  return (slot ?? shardOf(nodeId as NodeId, SERVICE_PARTITIONS)) % SERVICE_PARTITIONS;
}

/** Key in the Plans table of the list of nodes that the open plan of `index` changed. No plan id has a `#`. */
export function changesKey(pool: PoolName, index: number): string {
  return `${pool}#${index}`;
}

/** Key in the Pools table of the item that notifies a pool's workers of changed nodes. */
export function wakeUpKey(pool: PoolName): string {
  return `${pool}#wake`;
}

/** Key in the Services table of the settings for all services. No service's key begins with a `#`. */
export const CLUSTER_KEY = '#cluster';

/** Key in the Services table of the record of a sweep. */
export function sweepKey(sweepId: string): string {
  return `#sweep/${sweepId}`;
}

/** Key in the Scaler table of a cluster's lease and state (`clusterIdOf`). No pool's name begins with a `#`. */
export function scalerKey(cluster: string): string {
  return `#cluster/${cluster}`;
}

/** Key in the Pools table of a volume that is claimed in the whole pool. */
export function poolVolumeKey(pool: PoolName, source: string): string {
  return `${pool}#volume/${source}`;
}

/** Key in the Scaler table of the instance ids of a cluster's node groups. */
export function scalerMachinesKey(cluster: string): string {
  return `#machines/${cluster}`;
}

/** Key in the Plans table of an evaluation's highest fencing token. */
export function fenceKey(evalId: string): string {
  return `#fence/${evalId}`;
}

/** Key in the Plans table of a piece of an open plan's content or decision. */
export function pieceKey(hash: string, number: number): string {
  return `#piece/${hash}/${number}`;
}

/** Key in the Plans table of the progress of one lane, which is one of a plan's parallel write sequences. */
export function laneKey(lane: string): string {
  return `#lane/${lane}`;
}

/** Partition of the Rejections table that lists the plans whose events are still to be sent. */
export const UNSENT_PARTITION = '#unsent';

/** Key in the Rejections table that counts a message's deliveries while its pool stayed at `index`. */
export function stallKey(messageId: string, index: number) {
  return { pool: `#stalled/${messageId}`, nodeId: String(index) };
}

/** Partition in the Nodes table of the item that says which pool a machine is in. No pool's name begins with a `#`. */
export function machinePartition(machine: string): string {
  return `#machine/${machine}`;
}

/** Key in the Rejections table of the time at which a node was removed. */
export function nodeRemovalKey(pool: PoolName, nodeId: NodeId) {
  return { pool: `${pool}#removed`, nodeId };
}

/** Key in the Services table of the lease of `berth doctor --exercise`. */
export const EXERCISE_KEY = '#exercise';
