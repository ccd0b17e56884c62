import { gunzip, gzip } from '../gzip.ts';
import { type Memories, memorySchema, type PoolMemory } from '../node-scaler/state/memory.ts';
import { SCALER } from '../settings/settings.ts';

interface Packed {
  readonly bytes: Uint8Array;
  /** Set if something had to be left out. */
  readonly problem: string | undefined;
}

/**
 * Compresses the node scaler's state between ticks into one attribute, which is written as the lease is released. To
 * make it fit, it drops unsent events, then last valid specs, then whole entries, each largest first.
 */
export function packMemories(memories: Memories): Packed {
  const kept = new Map(memories);
  const partsToDrop = (['unsent', 'lastValid', 'all'] as const).flatMap((part) =>
    [...memories]
      .map(([uid, memory]) => ({
        uid,
        part,
        size: JSON.stringify(part === 'all' ? memory : (memory[part] ?? [])).length,
      }))
      .sort((a, b) => b.size - a.size),
  );
  let problem: string | undefined;
  for (const { uid, part } of partsToDrop) {
    const text = JSON.stringify([...kept]);
    const bytes = Buffer.byteLength(text) <= SCALER.unpackedMemoryBytes ? gzip(text) : undefined;
    if (bytes !== undefined && bytes.length <= SCALER.memoryBytes) return { bytes, problem };
    if (part === 'all') kept.delete(uid);
    else kept.set(uid, { ...kept.get(uid), [part]: undefined });
    problem = part === 'unsent' ? 'events that could not be sent were dropped for lack of room' : SPECS_DROPPED_MESSAGE;
  }
  return { bytes: gzip('[]'), problem };
}

const SPECS_DROPPED_MESSAGE = `the specs of the cluster take more than ${SCALER.memoryBytes} bytes, so the largest have no last valid spec: shorten their caBundle`;

/** Decodes the node scaler's state between ticks. Unreadable entries count as empty, as a tick can do without them. */
export function unpackMemories(stored: unknown): Memories {
  if (!(stored instanceof Uint8Array)) return new Map();
  try {
    const entries = JSON.parse(gunzip(stored, SCALER.unpackedMemoryBytes)) as [string, unknown][];
    return new Map(
      entries.map(([uid, memory]): [string, PoolMemory] => [uid, memorySchema.safeParse(memory).data ?? {}]),
    );
  } catch {
    // The attribute is damaged as a whole.
    return new Map();
  }
}
