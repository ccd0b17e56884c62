import { QueryCommand, type QueryCommandInput, type QueryCommandOutput } from '@aws-sdk/lib-dynamodb';
import { BerthError } from '../../../errors.ts';
import { TABLES } from '../../../store/tables.ts';
import type { Connection } from '../../connection.ts';
import { passOver } from '../../passed-over.ts';
import { retrying } from '../../stored/retrying.ts';
import { isCausedBy, tableOf } from '../deployment.ts';

/** Thrown by a call that needs the stored events, if the deployment or the environment lacks them, or the policy denies them. */
export class NoHistoryError extends BerthError {
  static override readonly brand = 'NoHistoryError';
  override readonly name = 'NoHistoryError';
}

export const NO_REJECTIONS =
  'Rejected plans cannot be shown: the History table does not exist, is not set in this environment, or cannot be read with your credentials.';

/** One page of a consistent query of the History table. Throws NoHistoryError. */
export async function historyPage(
  connection: Connection,
  query: Omit<QueryCommandInput, 'TableName'>,
  signal?: AbortSignal,
): Promise<QueryCommandOutput> {
  const { dynamo } = connection;
  const TableName = tableOf(connection, 'history');
  if (!TableName) {
    throw new NoHistoryError(
      `specify a deployment with --prefix Berth, or set the variables that the state stack or berth up prints: ${TABLES.history.env} is not set, so the stored events cannot be read`,
    );
  }
  try {
    return await retrying(() => dynamo.send(new QueryCommand({ TableName, ConsistentRead: true, ...query })), signal);
  } catch (error) {
    if (isCausedBy(error, /^AccessDenied/)) {
      throw new NoHistoryError(`the stored events cannot be read: allow dynamodb:Query on ${TableName}`, {
        cause: error,
      });
    }
    if (!(error instanceof Error && (error.cause as Error | undefined)?.name === 'ResourceNotFoundException'))
      throw error;
    throw new NoHistoryError(
      `this deployment does not store events: there is no table ${TableName}; deploy this release to add it`,
      {
        cause: error,
      },
    );
  }
}

/** `read()`, or undefined if there is no history. A denial is reported, because there may be events then. */
export async function unlessNoHistory<T>(connection: Connection, read: () => Promise<T>): Promise<T | undefined> {
  try {
    return await read();
  } catch (error) {
    if (!(error instanceof NoHistoryError)) throw error;
    if (isCausedBy(error, /^AccessDenied/))
      passOver(connection, 'the answer lacks rejected plans and the output of failed tasks')(error);
    return undefined;
  }
}
