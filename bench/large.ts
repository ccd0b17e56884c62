import type { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import { nodeNames, planOn } from '../demo/run/load.ts';
import { roomyPool, VirtualApplier } from './applier.ts';
import { type Bed, expectStatuses } from './bed.ts';
import { count, type Measure } from './figure.ts';

/** Measures a plan that is too large for one transaction, all at once, while nobody else writes. */
export async function large(bed: Bed): Promise<Measure[]> {
  const pool = 'large';
  const nodes = nodeNames(1_000);
  await roomyPool(bed, { pool }, nodes);
  const plan = planOn(
    pool,
    0,
    nodes.flatMap((node) => Array(5).fill(node)),
  );
  const connection = { ...bed.connection, dynamo: oneAtATime(bed.connection.dynamo) };
  const run = await new VirtualApplier({ ...bed, connection }).apply([{ ...plan, allAtOnce: true }]);
  expectStatuses(run.results, { applied: 1 });
  const title = '5,000 placements on 1,000 nodes';
  return [
    count(`${title}: transactions`, run.transactions, { atMost: 66 }),
    count(`${title}: reads`, run.reads),
    count(`${title}: write units per placement`, run.writeUnits / run.placements, { unit: 'WCU', atMost: 4.5 }),
    count(`${title}: the pool waits for`, run.seconds, { unit: 's' }),
  ];
}

/** On a slow machine, some of the parallel transactions would time out, and their retries would change the counts. */
function oneAtATime(dynamo: DynamoDBDocumentClient): DynamoDBDocumentClient {
  let previous: Promise<unknown> = Promise.resolve();
  const send = (command: object): Promise<unknown> => {
    const answer = previous.then(() => (dynamo.send as (command: object) => Promise<unknown>)(command));
    previous = Promise.allSettled([answer]);
    return answer;
  };
  return { send } as unknown as DynamoDBDocumentClient;
}
