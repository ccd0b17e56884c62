import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Engine, startEngine } from '../../local/engine.ts';
import { berthCommand } from '../support/command.ts';
import * as format1 from './format-1.program.ts';
import * as format2 from './format-2.program.ts';

// `npm run typecheck` holds the types of these programs.

let engine: Engine;
beforeAll(async () => {
  engine = await startEngine({ maxConcurrency: 1 });
});
afterAll(() => engine?.stop());

// The newer one runs first, so that the calls without a pool have two to choose from.
describe.each([
  [2, format2],
  [1, format1],
])('of the release with format %i', (_, { main, commands }) => {
  test('the program runs', async () => {
    await expect(main(engine.env)).resolves.toBeUndefined();
  });

  test.each(commands)('berth %s runs', async (line) => {
    expect(await berthCommand(engine.env, line.split(' '))).toMatchObject({ status: 0 });
  });
});
