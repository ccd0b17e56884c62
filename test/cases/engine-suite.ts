import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { drawn } from '../support/tries.ts';
import { EngineWay } from './engine-way.ts';
import { type NumberedCase, verdictOf } from './suite.ts';

/** Every case runs through the pure code. `npm run test:long` also runs all of them through the engine. */
const DRAWN_CASES = 12;

/** Runs some of `cases` through the local engine. `more` defines other tests that use the engine. */
export function testEngineCases(cases: readonly NumberedCase[], more?: (engine: () => EngineWay) => void): void {
  describe('through the local engine', () => {
    let engine: EngineWay;
    beforeAll(async () => {
      engine = await EngineWay.start();
    });
    afterAll(() => engine.stop());

    it.each(drawn(cases, DRAWN_CASES))('$id: $title', async (one) => {
      expect(await verdictOf(one, engine)).toEqual([]);
    });

    more?.(() => engine);
  });
}
