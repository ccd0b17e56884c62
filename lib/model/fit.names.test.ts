import { describe, expect, it } from 'vitest';
import { accountWith, holding, placementOf } from '../../test/support/builders.ts';
import type { TaskId } from '../ids.ts';
import { type Account, withResourceChange } from './account.ts';
import { claimsOf } from './claims.ts';
import { findFitFailure } from './fit.ts';

type Wants = NonNullable<Parameters<typeof placementOf>[1]>;

const port = (value: number, ignoreCollision = false, ip = '::a') => ({ ip, value, ignoreCollision });
const volume = (mode: 'multi-writer' | 'reader-only', source: string) => ({ source, mode });

describe('the names of ports and volumes', () => {
  /**
   * Ports that take 40 bytes each: 27 for the key, ten for the holder, and three more. Every second one has
   * ignoreCollision.
   */
  const many = (from: number, count: number) =>
    Array.from({ length: count }, (_, at) => port(1000 + from + at, (from + at) % 2 === 0, '1111:2222:33::444'));
  const MOST = 96 * 1024;
  const crowd = (bytes: number): Account => {
    const ports = many(0, Math.floor(bytes / 40) - 1);
    const rest = bytes - ports.length * 40 - 'volume/'.length - 10 - 3;
    const volumes = [volume('multi-writer', 'v'.repeat(rest))];
    const claims = claimsOf({ ...placementOf('h'), ports: ports.map((one) => ({ ...one, label: '' })), volumes });
    const takes = [{ taskId: 'h' as TaskId, resources: {}, claims }];
    return withResourceChange(accountWith({ cores: [0] }), { gives: [], takes });
  };
  const asking = (account: Account, wants: Wants) =>
    findFitFailure(account, { gives: [], takes: [holding('t', wants)] });

  it('fit as long as the account has room for them, and not one byte more', () => {
    const wants = { ports: [port(80)] }; // port/::a/80, the holder and three more: 24 bytes
    expect(asking(crowd(MOST - 24), wants)).toBeUndefined();
    expect(asking(crowd(MOST - 23), wants)).toEqual({
      code: 'max-tasks',
      message: `the ports and volumes asked for take 24 bytes to write down, 23 of ${MOST} are left on the node`,
    });
  });

  it('do not keep out tasks that claim no port and no volume', () => {
    expect(asking(crowd(MOST + 400), { cores: [0] })).toBeUndefined();
    expect(asking(crowd(MOST), { volumes: [volume('reader-only', 'y')] })?.code).toBe('max-tasks');
  });

  it('leave room when they are released', () => {
    const gives = [holding('h', { ports: many(0, 1) })];
    const takes = [holding('t', { ports: many(0, 1) })];
    expect(findFitFailure(crowd(MOST), { gives, takes })).toBeUndefined();
    expect(findFitFailure(crowd(MOST), { gives, takes: [holding('tt', { ports: many(0, 1) })] })?.code).toBe(
      'max-tasks',
    );
  });
});
