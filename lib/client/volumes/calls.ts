import { recordNameOf } from '../../model/volume-copies.ts';
import { flag, parsed, text } from '../../schema.ts';
import { checkedNode, checkedPool } from '../names.ts';
import { type ForgottenVolume, forgetVolume, type VolumeClient } from './forget.ts';
import { listVolumes, type VolumeList } from './list.ts';

export interface ForgetVolumeOptions {
  /** Forgets only the copy on this node. Default: every copy. */
  readonly node?: string | undefined;
  /** Returns what would be forgotten, and writes nothing. Default false. */
  readonly dryRun?: boolean | undefined;
}

/** The calls for the named volumes of the scheduler's services. Each throws NoSchedulerError and PoolNotFoundError. */
export interface VolumeCalls {
  /** The nodes that have the data of each named volume, and the slots that use it there. */
  volumes(pool: string): Promise<VolumeList>;
  /**
   * Gives up copies of a volume, so that the slots which used them may start elsewhere with an empty volume. An agent group
   * then terminates the old machine with its disk, unless its node is on hold. Other machines keep the data.
   * Throws VolumeNotFoundError, and VolumeInUseError while a task that uses a copy may run on a node that is not down.
   */
  forgetVolume(pool: string, volume: string, options?: ForgetVolumeOptions): Promise<ForgottenVolume>;
}

export function volumeCalls(client: VolumeClient): VolumeCalls {
  return {
    volumes: async (pool) => listVolumes(client.connection, client.worker, checkedPool(pool)),
    async forgetVolume(pool, volume, { node, dryRun = false } = {}) {
      const which = {
        pool: checkedPool(pool),
        name: recordNameOf(parsed(text(1, 8_192), volume, 'the name of the volume')),
        node: node === undefined ? undefined : checkedNode(node),
      };
      return forgetVolume(client, which, parsed(flag, dryRun, 'dryRun'));
    },
  };
}
