import type { StatusProblem } from '../../lib/client/answers/answers.ts';
import { readDatabases } from '../../lib/client/answers/groups/databases.ts';
import { withCauses } from '../../lib/client/answers/status/causes.ts';
import { clusterProblems } from '../../lib/client/answers/status/problems.ts';
import { type Env, NOT_DEPLOYED, openConnection } from '../../lib/client/connection.ts';
import { QUEUE_ENV } from '../../lib/store/tables.ts';
import type { Clock } from '../../lib/time.ts';

/** The problems that `berth status` finds in the records of a cluster's databases, if its `groups` are well. */
export async function databaseProblemsIn(
  env: Env,
  cluster: string,
  groups: readonly string[],
  clock: Clock,
): Promise<StatusProblem[]> {
  const connection = openConnection({ env: { ...env, [QUEUE_ENV.plans]: NOT_DEPLOYED }, clock });
  const databases = await readDatabases(connection, cluster);
  connection.dynamo.destroy();
  connection.sqs.destroy();
  if (!databases) throw new Error('the records could not be read');
  const pools = groups.map((object) => ({ object, status: undefined, state: 'AtTarget', well: true, notes: [] }));
  return withCauses(clusterProblems({ cluster, pools, databases, withoutRecords: true }));
}
