import { isCausedBy } from '../../client/answers/deployment.ts';
import { expectedMappings, mappedJobs } from '../../client/doctor/jobs.ts';
import { isEnabled, isStarting, isUnableToRead, type Mapping, readMappings } from '../../client/doctor/mappings.ts';
import { isLocalEngine } from '../../client/local-engine.ts';
import { passOver } from '../../client/passed-over.ts';
import { QUEUE_ENV } from '../../store/tables.ts';
import { countedNoun } from '../../text.ts';
import type { CommandRun } from '../frame/context.ts';
import { type Finding, findingsOf, IN_AWS, ok, problem, reading, skipped, type Verdict, warning } from './finding.ts';

const NO_PLAN_QUEUE = 'no plan queue was found, and a deployment with only the node scaler has no mappings';

/** False for a local engine that serves no Lambda API, so that AWS is not asked about it. */
export function canListMappings(env: CommandRun['env']): boolean {
  return !isLocalEngine(env) || Boolean(env.AWS_ENDPOINT_URL_LAMBDA);
}

export const isDenied = (error: unknown): boolean => isCausedBy(error, /^AccessDenied/);

/** Checks that the event source mappings are enabled. A policy that does not allow the check is no failure. */
export async function mappingFindings({ env, connection }: CommandRun, prefix: string): Promise<Finding[]> {
  const judge = async (): Promise<Verdict | Verdict[]> => {
    if (!canListMappings(env)) return skipped('not checked: AWS_ENDPOINT_URL_LAMBDA is not set for this local Berth');
    const hasPlans = Boolean(env[QUEUE_ENV.plans]);
    const all = await readMappings(env, prefix).catch((error: unknown) => {
      if (hasPlans && !isDenied(error)) throw error;
      if (!isDenied(error)) passOver(connection, 'the mappings could not be listed')(error);
    });
    if (!hasPlans && !all) return skipped(`not checked: lambda:ListEventSourceMappings failed, but ${NO_PLAN_QUEUE}`);
    if (!hasPlans && !all?.some(({ found }) => found)) return skipped(NO_PLAN_QUEUE);
    if (!all) return skipped('not checked: allow lambda:ListEventSourceMappings, as docs/policies/doctor.json does');
    // Without the permissions of an operator, only the mappings tell which jobs are deployed.
    const jobs = mappedJobs(all).add('plan applier');
    const expected = await expectedMappings(connection, all).catch(
      passOver(connection, 'a job that has lost all its mappings would go unnoticed'),
    );
    return mappingVerdicts(expected ?? all.filter(({ job }) => jobs.has(job)));
  };
  return findingsOf({ check: 'mappings', subject: prefix }, await reading(judge), IN_AWS, (verdicts) => verdicts);
}

/** `mappings` are all that the deployment should have. */
export function mappingVerdicts(mappings: readonly Mapping[]): Verdict[] {
  const unreading = mappings
    .filter(isUnableToRead)
    .map(({ label, found }) =>
      problem(
        `the mapping from ${label} reports: ${found?.lastResult}`,
        "deploy again, and check your organization's policies",
      ),
    );
  if (mappings.every(isEnabled) && unreading.length === 0)
    return [ok(`${countedNoun(mappings.length, 'event source mapping')}, all enabled`)];
  const jobs = mappedJobs(mappings).add('plan applier');
  const off = mappings
    .filter((mapping) => !isEnabled(mapping))
    .map((mapping) => {
      // The queues and tables of a job that was left out stay in the account.
      const isDoubtful = isStarting(mapping) || !jobs.has(mapping.job);
      return (isDoubtful ? warning : problem)(stateText(mapping), fixText(mapping));
    });
  return [...off, ...unreading];
}

export function stateText({ label, found }: Mapping): string {
  return found ? `the mapping from ${label} is ${found.state}` : `there is no mapping from ${label}`;
}

/** What to do about a mapping that is not enabled. */
export function fixText(mapping: Mapping): string {
  const { found, job } = mapping;
  if (isStarting(mapping)) return 'wait a few minutes, and try again';
  if (found && found.state !== 'Deleting')
    return `aws lambda update-event-source-mapping --uuid ${found.uuid} --enabled`;
  // The finding may name the table of tasks or of nodes, which the other jobs still need.
  const own =
    job === 'scheduler' ? 'its queues and the Scheduler table, but no other table' : 'its queues, but no table';
  const leftOut = job === 'plan applier' ? '' : `. If you have removed the ${job} from the deployment, delete ${own}`;
  return `deploy the functions. If the mapping was deleted, npx cdk drift reports it${leftOut}`;
}
