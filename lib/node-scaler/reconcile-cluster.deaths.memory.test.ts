import { describe, expect, test } from 'vitest';
import { ClusterBed, Dead, MINUTE_MS } from '../../test/beds/scaler-cluster.ts';

describe('a node scaler invocation that crashes', () => {
  /** Two ticks to interrupt: one that cordons, drains and removes nodes, and one that orders machines. */
  const TICKS: readonly {
    readonly what: string;
    readonly prepare: (bed: ClusterBed) => void;
    readonly replicas: number;
  }[] = [
    {
      what: 'while it removes a node and cordons another',
      replicas: 1,
      prepare: (bed) => {
        const third = bed.addNode();
        bed.drain(third);
        bed.addServer('n1', 'Ready');
      },
    },
    { what: 'while it orders', replicas: 5, prepare: () => undefined },
  ];

  const settle = async (bed: ClusterBed) => {
    bed.dies = undefined;
    for (let minute = 0; minute < 6; minute++) {
      bed.later(MINUTE_MS);
      await bed.run();
      for (const { name, deleting } of bed.world.servers.values()) if (deleting) bed.removeServer(name);
    }
  };

  for (const { what, prepare, replicas } of TICKS) {
    for (const arrives of [true, false]) {
      test(`${what}, after any of its calls (${arrives ? 'executed' : 'lost'}), leaves a state that the next ticks complete`, async () => {
        let after = 0;
        for (let dead = true; dead; after++) {
          const bed = new ClusterBed();
          bed.replicas = replicas;
          prepare(bed);
          bed.dies = { after, arrives };
          dead = await bed.run().then(
            // If only the last call was lost, the function ends without noticing.
            (outcome) => 'unreleased' in outcome,
            (error: unknown) => {
              if (!(error instanceof Dead)) throw error;
              return true;
            },
          );
          await settle(bed);
          expect(bed.world.log.violations).toEqual([]);
          expect(bed.world.group?.desired).toBe(replicas);
          expect(bed.world.ledger.pendingDeletions).toEqual([]);
        }
        expect(after).toBeGreaterThan(8);
      });
    }
  }
});
