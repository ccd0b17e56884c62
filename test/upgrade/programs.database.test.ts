import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';
import * as format1 from './format-1.program.ts';
import * as format2 from './format-2.program.ts';

// `npm run typecheck` holds the types of these programs.

let bed: RunningBerth;
beforeAll(async () => {
  bed = await startRunningBerth();
});
afterAll(() => bed?.stop());

/** The programs connect by themselves and really wait, so the bed follows the system's clock until `program` ends. */
async function beside(program: Promise<void>): Promise<void> {
  while (await Promise.race([program.then(() => false), sleep(50, true)]))
    await bed.pass((Date.now() - bed.now) / 1000);
}

// The newer one runs first, so that the calls without a pool have two to choose from.
describe.each([
  [2, format2],
  [1, format1],
])('of the release with format %i', (_, { main, commands }) => {
  test('the program runs', async () => {
    await expect(beside(main(bed.env))).resolves.toBeUndefined();
  });

  test.each(commands)('berth %s runs', async (line) => {
    expect(await bed.command(line)).toMatchObject({ status: 0 });
  });
});
