import type { Env } from './connection.ts';

/** The discard port, where nothing listens. The local engine gives it to the services that it lacks, so that AWS is not asked. */
export const NOWHERE = 'http://127.0.0.1:9';

/**
 * True if the tables have a local endpoint of their own. The engine has no stacks and no bus for clients, so those
 * requests would go to AWS, or to an endpoint that knows nothing of this Berth.
 */
export function isLocalEngine({ AWS_ENDPOINT_URL_DYNAMODB: tables = '', AWS_ENDPOINT_URL: others }: Env): boolean {
  return /^http:\/\/(127\.0\.0\.1|localhost)\b/.test(tables) && tables !== others;
}
