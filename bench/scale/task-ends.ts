import { TransactWriteCommand } from '@aws-sdk/lib-dynamodb';
import { seededRandom } from '../../demo/workload/random.ts';
import { openConnection } from '../../lib/client/connection.ts';
import { ConflictError, RetryError } from '../../lib/errors.ts';
import type { AccountKey } from '../../lib/store/account-item.ts';
import { storeError } from '../../lib/store/errors.ts';
import { versionWrite } from '../../lib/store/writes.ts';
import type { ProcessClock } from './process-clock.ts';

/** The mean pause before an end is written again after a conflict. */
const RETRY_MS = 25;

/**
 * Does to random accounts what the end of a task does, until `work` is over: each end is a transaction that locks the account
 * and changes its version. Every end arrives by itself, which is the worst case.
 */
export async function endTasksDuring(
  work: Promise<unknown>,
  clock: ProcessClock,
  { accounts, perSecond }: { readonly accounts: readonly AccountKey[]; readonly perSecond: number },
): Promise<void> {
  const { dynamo, tables } = openConnection();
  const end = async (key: AccountKey): Promise<void> => {
    try {
      await dynamo.send(new TransactWriteCommand({ TransactItems: [versionWrite(tables.nodes, key)] }));
    } catch (error) {
      const failure = storeError(error);
      if (!(failure instanceof ConflictError || failure instanceof RetryError)) throw failure;
      await clock.sleep(RETRY_MS);
      await end(key);
    }
  };
  const random = seededRandom(2);
  let isOver = perSecond === 0;
  const writes = [work.finally(() => (isOver = true))];
  while (!isOver) {
    writes.push(end(accounts[random.integer(0, accounts.length - 1)] as AccountKey));
    await clock.sleep(1000 / perSecond, clock.model);
  }
  await Promise.all(writes);
}
