import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { drawn } from '../support/tries.ts';
import { EngineWay } from './engine-way.ts';
import { casesOf, verdictOf } from './suite.ts';

/** Of each job. Every case runs through the pure code, and `npm run test:long` also runs all of them through the engine. */
const DRAWN_CASES = 12;

let engine: EngineWay;
/** The jobs share the tables, so their cases are numbered anew. */
let runs = 0;
beforeAll(async () => {
  engine = await EngineWay.start();
});
afterAll(() => engine.stop());

// The reaper comes first, because its sweeps would also read the tasks of the applier's cases.
describe.each(['reaper', 'applier', 'scaler'] as const)('a case of the %s, through the local engine', (job) => {
  it.each(drawn(casesOf(job), DRAWN_CASES))('$id: $title', async (one) => {
    expect(await verdictOf({ ...one, at: runs++ }, engine)).toEqual([]);
  });
});

it('names every expectation of a case that was not met, and what came instead', async () => {
  const one = casesOf('scaler').find(({ id }) => id === 'down-21-settles');
  if (one === undefined) throw new Error('there is no case down-21-settles');
  const [first, ...others] = one.content.steps as readonly { readonly expect: object }[];
  const wrong = {
    nodesDeleted: ['n2'],
    errors: ['409'],
    increaseBy: 1,
    status: { conditions: { AtTarget: 'Paused' } },
  };
  const steps = [{ ...first, expect: { ...first?.expect, ...wrong } }, ...others];
  expect(await verdictOf({ ...one, content: { ...one.content, steps } }, engine)).toEqual([
    'tick 0: expected nodesDeleted [n2], came []',
    'tick 0: expected errors [409], came []',
    'tick 0: expected increaseBy 1, came 0',
    'tick 0: expected condition AtTarget Paused, came ScalingDown',
  ]);
});
