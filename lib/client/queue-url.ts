import { QUEUE_ENV, QUEUE_IDS, type QueueName } from '../store/tables.ts';
import { type Env, NOT_DEPLOYED } from './connection.ts';

/** The URL that a queue has if it is deployed. */
export function queueUrlOf(env: Env, queue: QueueName): string | undefined {
  const own = env[QUEUE_ENV[queue]];
  return own && own !== NOT_DEPLOYED ? own : queueUrlBeside(env[QUEUE_ENV.plans] ?? '', queue);
}

/** The same, by the URL of the plan queue alone. */
export function queueUrlBeside(plans: string, queue: QueueName): string | undefined {
  const { suffix } = QUEUE_IDS.plans;
  return plans.endsWith(suffix) ? plans.slice(0, -suffix.length) + QUEUE_IDS[queue].suffix : undefined;
}
