import { DeleteCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { PermanentError } from '../errors.ts';
import { sha256 } from '../hash.ts';
import type { PoolName } from '../ids.ts';
import { restoreUnknownAttributes, withUnknownAttributes } from '../model/additions.ts';
import { unknownVolume, type VolumeCopies, volumeCopiesSchema } from '../model/volume-copies.ts';
import { batchReadTable } from './batch-read.ts';
import type { Item } from './dynamo.ts';
import { queryPartition } from './pages.ts';
import { type SchedulerKey, schedulerKey, schedulerPartition } from './scheduler-items.ts';
import { isWritten, type SchedulerTable } from './scheduler-table.ts';
import { fromItem } from './stored.ts';
import { versionCondition } from './writes.ts';

/** The items of the Scheduler table that say where named volumes are. Reads throw PermanentError for a damaged one. */

type Table = Omit<SchedulerTable, 'templates'>;

/** A name can be longer than a key may be, so the key is its hash. */
function keyOf(pool: PoolName, name: string): SchedulerKey {
  return schedulerKey(pool, 'volumes', sha256(name).toString('hex', 0, 16));
}

function volumeFromItem({ poolKind: _partition, name: _hash, volume: name, ...rest }: Item): VolumeCopies {
  const item = { ...rest, name };
  return withUnknownAttributes(fromItem(volumeCopiesSchema, item, `record of volume ${String(name)}`), item);
}

/** Reads one record for each volume name, in order. A volume that is not stored has no copies. */
export async function readVolumes(db: Table, pool: PoolName, names: readonly string[]): Promise<VolumeCopies[]> {
  const keys = [...new Set(names)].map((name) => keyOf(pool, name));
  const stored = (await batchReadTable(db, db.table, keys)).map(volumeFromItem);
  const byName = new Map(stored.map((volume) => [volume.name, volume]));
  return names.map((name) => byName.get(name) ?? unknownVolume(name));
}

function readVolumeItems(db: Table, pool: PoolName): Promise<Item[]> {
  return queryPartition(db, db.table, ['poolKind', schedulerPartition(pool, 'volumes')]);
}

/** Reads all volumes of a pool, even those without copies. With `onDamaged`, a damaged one is reported and skipped. */
export async function readAllVolumes(
  db: Table,
  pool: PoolName,
  onDamaged?: (problem: string) => void,
): Promise<VolumeCopies[]> {
  return (await readVolumeItems(db, pool)).flatMap((item) => {
    try {
      return volumeFromItem(item);
    } catch (error) {
      if (!onDamaged || !(error instanceof PermanentError)) throw error;
      onDamaged(error.message);
      return [];
    }
  });
}

/** Deletes the records of a pool's volumes, the damaged ones too. */
export async function deleteAllVolumes(db: Table, pool: PoolName): Promise<void> {
  for (const { poolKind, name } of await readVolumeItems(db, pool)) {
    await db.dynamo.send(new DeleteCommand({ TableName: db.table, Key: { poolKind, name } }), abortable(db.signal));
  }
}

/** Stores the next version of `volume`. Returns false if somebody else has written it since it was read. */
export function writeVolume(db: Table, pool: PoolName, volume: VolumeCopies): Promise<boolean> {
  const { name, version } = volume;
  const Item = { ...restoreUnknownAttributes(volume), ...keyOf(pool, name), volume: name, version: version + 1 };
  const command = new PutCommand({ TableName: db.table, Item, ...versionCondition('name', version) });
  return isWritten(db.dynamo.send(command, abortable(db.signal)));
}
