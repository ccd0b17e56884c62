import { describe, expect, it } from 'vitest';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ScalerBed } from '../beds/scaler.ts';
import { failingOnce } from '../doubles/scaler/faults.ts';

/** Tests the reports about drained nodes that are not removed. */

function drainedBed(): ScalerBed {
  const bed = new ScalerBed('eks', 1);
  bed.addNode();
  bed.addNode();
  bed.drain('n2');
  return bed;
}

const degradedOf = (outcome: ObjectOutcome | undefined) =>
  outcome?.status.conditions.find(({ type }) => type === 'Degraded');

describe('a machine that could not be terminated', () => {
  it('because of a missing permission is reported only as AccessDenied', async () => {
    const bed = drainedBed();
    const outcome = await bed.tick(failingOnce('providerDelete', 'AccessDenied'));
    expect(outcome?.status.degraded).toEqual(['AccessDenied']);
  });

  it.each(['ValidationError', 'ScalingActivityInProgress', 'Throttling'])(
    'because of %s is reported, and terminated by the next tick',
    async (error) => {
      const bed = drainedBed();
      const outcome = await bed.tick(failingOnce('providerDelete', error));
      expect(outcome?.status.degraded).toEqual(['TerminateRefused']);
      expect((await bed.tick())?.status.degraded).toEqual([]);
      expect(bed.takeLog().instancesDeleted).toEqual(['i-2']);
    },
  );
});

describe('a server on a cordoned node', () => {
  const CORDONED_MINUTES = 10;

  async function messageAfter(minutesAfterCordon: number): Promise<string | undefined> {
    const bed = drainedBed();
    const server = bed.addServer('n2', 'Ready');
    const createdAt = bed.now + (minutesAfterCordon - CORDONED_MINUTES) * 60_000;
    bed.changeServer(server, { createdAt: createdAt as EpochMs });
    return degradedOf(await bed.tick())?.message;
  }

  it('is reported if it was created long after the cordon', async () => {
    expect(await messageAfter(5)).toMatch(
      /placed on cordoned nodes, so those nodes never become empty: default\/g\d+ on n2\. /,
    );
  });

  it.each([-60, 0, 1])('is not reported if it was created %i minutes after the cordon', async (minutes) => {
    expect(await messageAfter(minutes)).toBe('');
  });
});
