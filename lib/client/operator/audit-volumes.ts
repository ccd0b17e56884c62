import { TransactWriteCommand } from '@aws-sdk/lib-dynamodb';
import type { PoolName } from '../../ids.ts';
import type { Holding } from '../../model/account.ts';
import { type Drift, driftOfVolume } from '../../model/drift.ts';
import { freeVolume, type PoolVolume, poolVolumesOf, volumeAfterChange } from '../../model/pool-volume.ts';
import { cancellationReasons } from '../../store/errors.ts';
import { poolVolumeKey } from '../../store/keys.ts';
import { volumeFromItem, volumeWrite } from '../../store/volume-item.ts';
import type { Connection } from '../connection.ts';
import { retrying } from '../stored/retrying.ts';
import { scanned } from '../stored/table-reads.ts';
import { indexMove } from './closed-pool.ts';

/** A pool volume whose item does not match what tasks claim. */
export interface VolumeDrift {
  readonly source: string;
  readonly drift: readonly Drift[];
  /** True if its item was written anew. */
  readonly mended: boolean;
}

/** Every volume of the pool that was ever claimed, by source. */
export async function readVolumes(connection: Connection, pool: PoolName): Promise<Map<string, PoolVolume>> {
  const volumes = new Map<string, PoolVolume>();
  for await (const item of scanned(connection, { TableName: connection.tables.pools })) {
    if (item.pool.startsWith(poolVolumeKey(pool, ''))) volumes.set(item.source, volumeFromItem(item));
  }
  return volumes;
}

interface VolumeAudit {
  /** The volumes as they were before any task was read. */
  readonly before: ReadonlyMap<string, PoolVolume>;
  /** The holdings of all unreleased tasks of the pool. */
  readonly holdings: readonly Holding[];
  readonly readAgain: () => Promise<readonly Holding[]>;
  readonly mend: boolean;
}

/**
 * Compares pool volumes with their tasks. As for accounts, a volume has drifted only if two reads of all tasks say so and
 * it was the same before and after both. A volume that changes meanwhile is left to the next audit.
 */
export async function auditVolumes(
  connection: Connection,
  pool: PoolName,
  { before, holdings, readAgain, mend }: VolumeAudit,
): Promise<VolumeDrift[]> {
  const first = bySource(holdings);
  const suspects = [...new Set([...before.keys(), ...first.keys()])]
    .map((source) => before.get(source) ?? freeVolume(source))
    .filter((volume) => driftOfVolume(volume, first.get(volume.source) ?? []).length > 0);
  if (suspects.length === 0) return [];
  const second = bySource(await readAgain());
  const after = await readVolumes(connection, pool);
  const drifts: VolumeDrift[] = [];
  for (const volume of suspects) {
    const { source, version, stopped } = volume;
    const takes = second.get(source) ?? [];
    const drift = driftOfVolume(volume, takes);
    if (drift.length === 0 || (after.get(source)?.version ?? 0) !== version) continue;
    const image = volumeAfterChange({ ...freeVolume(source), stopped, version: version + 1 }, { gives: [], takes });
    const mended = mend && drift.every(({ mendable }) => mendable) && (await writeVolume(connection, pool, image));
    drifts.push({ source, drift, mended });
  }
  return drifts;
}

function bySource(holdings: readonly Holding[]): Map<string, Holding[]> {
  const found = new Map<string, Holding[]>();
  for (const holding of holdings) {
    for (const source of poolVolumesOf({ gives: [], takes: [holding] }))
      found.set(source, [...(found.get(source) ?? []), holding]);
  }
  return found;
}

/** Returns false if the volume has changed, or if a plan is open. */
function writeVolume({ dynamo, tables }: Connection, pool: PoolName, image: PoolVolume): Promise<boolean> {
  const TransactItems = [volumeWrite(tables.pools, pool, image), indexMove(tables.pools, pool)];
  return retrying(async () => {
    try {
      await dynamo.send(new TransactWriteCommand({ TransactItems }));
      return true;
    } catch (error) {
      if (cancellationReasons(error)?.some(({ Code }) => Code === 'ConditionalCheckFailed')) return false;
      throw error;
    }
  });
}
