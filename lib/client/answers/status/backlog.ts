import { GetQueueAttributesCommand } from '@aws-sdk/client-sqs';
import { QUEUE_ENV, QUEUE_IDS, type QueueName } from '../../../store/tables.ts';
import type { Connection } from '../../connection.ts';
import { queueUrlOf } from '../../queue-url.ts';
import type { QueueBacklog } from '../answers.ts';
import { isCausedBy, type Parts } from '../deployment.ts';

/** The queues that say how far a job is behind, and those in which messages wait for a person. */
const QUEUES = [
  { name: 'plans', job: 'plan applier', parked: false },
  { name: 'reports', job: 'task reporter', parked: false },
  { name: 'evaluations', job: 'scheduler', parked: false },
  { name: 'quarantine', job: 'plan applier', parked: true },
  { name: 'plansDead', job: 'plan applier', parked: true },
  { name: 'reportsDead', job: 'task reporter', parked: true },
  { name: 'evaluationsDead', job: 'scheduler', parked: true },
  { name: 'schedulerFailures', job: 'scheduler', parked: true },
  { name: 'reaperFailures', job: 'task reaper', parked: true },
] as const;

/** The end of the queue's name in AWS, such as `plans-dead`. */
export function queueLabel(name: QueueName): string {
  return QUEUE_IDS[name].suffix.replace(/\.fifo$/, '');
}

export async function countsOf(
  connection: Connection,
  name: QueueName,
): Promise<[waiting: number, inFlight: number] | 'absent'> {
  const QueueUrl = queueUrlOf(connection.env ?? {}, name);
  if (QueueUrl === undefined) throw new Error(`its URL is unknown: set ${QUEUE_ENV[name]}, or allow sqs:GetQueueUrl`);
  return countsAt(connection, QueueUrl);
}

/** Gives the URL of a queue by its label. */
export function queueUrlsOf({ env = {} }: Connection): (queue: string) => string {
  const names = new Map((Object.keys(QUEUE_IDS) as QueueName[]).map((name) => [queueLabel(name), name]));
  return (queue) => queueUrlOf(env, names.get(queue) ?? 'plans') ?? '';
}

export async function countsAt(
  connection: Connection,
  QueueUrl: string,
): Promise<[waiting: number, inFlight: number] | 'absent'> {
  const AttributeNames = ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'] as const;
  try {
    const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: [...AttributeNames] });
    const { Attributes = {} } = await connection.sqs.send(command);
    return [Number(Attributes[AttributeNames[0]] ?? 0), Number(Attributes[AttributeNames[1]] ?? 0)];
  } catch (error) {
    if (isCausedBy(error, /QueueDoesNotExist|NonExistentQueue/)) return 'absent';
    throw error;
  }
}

/** One request a queue. `absent` has the jobs that are not deployed. A queue that a deployed job lacks is unread. */
export async function readBacklog(
  connection: Connection,
  parts: Parts,
  withScheduler: boolean,
): Promise<{ readonly backlog: QueueBacklog[]; readonly absent: string[] }> {
  const asked = QUEUES.filter(({ job }) => withScheduler || job !== 'scheduler');
  const read = await Promise.all(
    asked.map(async (queue) => {
      const counts = await parts.read('queue', `queue ${queueLabel(queue.name)}`, () =>
        countsOf(connection, queue.name),
      );
      return { ...queue, counts };
    }),
  );
  // The callers have found the tables of the first two.
  const deployed = new Set(['plan applier', 'scheduler']);
  for (const { job, counts } of read) if (Array.isArray(counts)) deployed.add(job);
  const missing = read.filter(({ counts }) => counts === 'absent');
  for (const { name, job } of missing.filter((one) => deployed.has(one.job))) {
    parts.failed('queue', `queue ${queueLabel(name)}`, `it does not exist, but the ${job} needs it: deploy again`);
  }
  return {
    backlog: read.flatMap(({ name, parked, counts }) =>
      Array.isArray(counts) ? { queue: queueLabel(name), waiting: counts[0], inFlight: counts[1], parked } : [],
    ),
    absent: missing.flatMap(({ job }) => (deployed.has(job) ? [] : job)),
  };
}
