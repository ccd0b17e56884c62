import { afterAll, beforeAll, expect, it } from 'vitest';
import { usageOf } from '../../../local/dynamodb/usage.ts';
import { type RunningBerth, startRunningBerth } from '../../beds/running-berth.ts';

/** The figures that docs/reference/cost.md gives for the wait for a stopping task's memory. */

const STOP_SECONDS = 300;

let bed: RunningBerth;
const used = { runs: 0, readUnits: 0, writeUnits: 0 };

beforeAll(async () => {
  bed = await startRunningBerth();
  bed.connection.dynamo.middlewareStack.add((next, { commandName = '' }) => async (args) => {
    Object.assign(args.input, { ReturnConsumedCapacity: 'TOTAL' });
    const result = await next(args);
    const { readUnits, writeUnits } = usageOf(commandName.replace('Command', ''), 200, args.input, result.output);
    used.readUnits += readUnits;
    used.writeUnits += writeUnits;
    return result;
  });
  bed.sqs.middlewareStack.add((next, { commandName }) => (args) => {
    const { QueueUrl } = args.input as { QueueUrl?: string };
    if (commandName === 'SendMessageCommand' && QueueUrl === bed.queues.evaluations) used.runs++;
    return next(args);
  });
});
afterAll(() => bed.stop());

/** Updates two replicas on a node of 8,000 MiB, whose old tasks stop slowly. Answers the usage, and the starts during and after the stop. */
async function update(pool: string, memory: number) {
  let isSlow = true;
  const agents = await bed.addPool({ pool }, 1, (command) => (command === 'v1' && isSlow ? 'stays' : 'serves'));
  const apply = (command: string) => {
    const template = {
      driver: 'process' as const,
      command: [command],
      reservations: { memory },
      stopGraceSeconds: 310,
    };
    return bed.berth.apply(pool, [{ serviceId: 'web', replicas: 2, update: { order: 'start-first' }, template }]);
  };
  const starts = () => agents.journal.filter((line) => line === 'v2 starts').length;
  await apply('v1');
  await bed.pass(20);
  Object.assign(used, { runs: 0, readUnits: 0, writeUnits: 0 });
  await apply('v2');
  await bed.pass(STOP_SECONDS);
  const startsDuringStop = starts();
  isSlow = false;
  await bed.pass(40);
  return { ...used, starts: [startsDuringStop, starts()] };
}

it('five minutes of waiting for memory take up to 70 runs of the scheduler, 750 read units and 70 write units', async () => {
  const [roomy, full] = [await update('roomy', 500), await update('full', 2_600)];
  expect([roomy.starts, full.starts]).toEqual([
    [2, 2],
    [1, 2],
  ]);
  console.log(roomy, full);
  expect(Math.min(roomy.runs, roomy.readUnits, roomy.writeUnits)).toBeGreaterThan(0);
  expect(full.runs - roomy.runs).toBeLessThanOrEqual(70);
  expect(full.readUnits - roomy.readUnits).toBeLessThanOrEqual(750);
  expect(full.writeUnits - roomy.writeUnits).toBeLessThanOrEqual(70);
});
