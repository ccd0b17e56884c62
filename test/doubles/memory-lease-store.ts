import { CallError, RetryError } from '../../lib/errors.ts';
import type { Announcement, Ledger } from '../../lib/node-scaler/state/observation.ts';
import type { Lease, LeaseOutcome, LeaseRequest, LeaseStore } from '../../lib/node-scaler/state/ports.ts';
import { assertLedgerFits, ledgerBytes, ledgerItem } from '../../lib/store/ledger-item.ts';
import { packMemories, unpackMemories } from '../../lib/store/memory-item.ts';
import type { EpochMs } from '../../lib/time.ts';

/** The stored data of one cluster. */
interface Kept {
  holder?: string | undefined;
  until: number;
  memories?: Uint8Array;
  lastTick: number;
  readonly ledgers: Map<string, Ledger>;
}

/**
 * Leases and ledgers in memory, for histories of thousands of ticks. The contract in `test/contracts/lease-store.ts`
 * holds for it and for DynamoDB.
 */
export class MemoryLeaseStore implements LeaseStore {
  readonly clusters = new Map<string, Kept>();
  /** Holders that have died: they write nothing more, and do not release their lease. */
  readonly dead = new Set<string>();
  /** The announced ends, for all clusters. */
  announcements: readonly Announcement[] = [];
  /** Number of requests that would have been sent to DynamoDB. */
  requests = 0;
  /** The requests that DynamoDB fails without effect: all, so that no tick gets its lease, or the writes of ledgers. */
  failing: 'all' | 'ledgers' | undefined;

  async begin({ cluster, scheduledAt, holder, now, until }: LeaseRequest): Promise<LeaseOutcome> {
    this.requests += 1;
    if (this.failing === 'all') throw new RetryError('DynamoDB has failed');
    const kept: Kept = this.clusters.get(cluster) ?? {
      until: 0,
      lastTick: Number.NEGATIVE_INFINITY,
      ledgers: new Map(),
    };
    const own = kept.holder === holder && kept.lastTick === (scheduledAt ?? kept.lastTick);
    if (!own && scheduledAt !== undefined && kept.lastTick >= scheduledAt) return { kind: 'past' };
    if (!own && kept.holder !== undefined && kept.until > now) return { kind: 'held' };
    Object.assign(kept, { holder, until, lastTick: scheduledAt ?? kept.lastTick });
    this.clusters.set(cluster, kept);
    return { kind: 'begun', lease: this.#lease(kept, holder) };
  }

  #lease(kept: Kept, holder: string): Lease {
    const mine = new Map(kept.ledgers);
    const { announcements } = this;
    return {
      ledgers: new Map(mine),
      memories: unpackMemories(kept.memories),
      announcements,
      lastTick: Number.isFinite(kept.lastTick) ? (kept.lastTick as EpochMs) : undefined,
      ledgerOf: (object) => ({
        read: async () => mine.get(object) ?? { version: 0, pendingDeletions: [] },
        write: async (next) => {
          const written = { ...next, version: next.version + 1 };
          assertLedgerFits(object, ledgerItem(written), bytesBeside(mine, object));
          this.requests += 1;
          if (this.dead.has(holder)) throw new Error(`${holder} is dead`);
          if (this.failing) throw new CallError('unknown', 'InternalServerError', 'DynamoDB has failed');
          if (kept.holder !== holder) throw new CallError('conflict', 'LeaseLost', 'taken over');
          if ((kept.ledgers.get(object)?.version ?? 0) !== next.version) {
            throw new CallError('conflict', 'LedgerConflict', 'changed');
          }
          kept.ledgers.set(object, written);
          mine.set(object, written);
          return written;
        },
      }),
      end: async (forget, { over = [], memories } = {}) => {
        this.requests += 1;
        if (this.dead.has(holder) || kept.holder !== holder) return [];
        kept.holder = undefined;
        if (memories) kept.memories = packMemories(memories).bytes;
        for (const object of forget) kept.ledgers.delete(object);
        this.announcements = this.announcements.filter((one) => !over.includes(one));
        return this.announcements.filter((one) => !announcements.includes(one));
      },
    };
  }
}

function bytesBeside(ledgers: ReadonlyMap<string, Ledger>, object: string): number {
  const others = [...ledgers].filter(([name]) => name !== object);
  return others.reduce((sum, [name, ledger]) => sum + ledgerBytes(name, ledgerItem(ledger)), 0);
}
