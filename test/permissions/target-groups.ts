import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { targetGroupsOf } from '../../functions/scheduler/target-groups.ts';
import { serveOnLoopback } from '../../sim/loopback-server.ts';
import type { RequestLog } from './request-log.ts';

export const TARGET_GROUP = 'arn:aws:elasticloadbalancing:eu-central-1:111122223333:targetgroup/web/0123456789abcdef';

/** Sends every kind of request that the scheduler sends to Elastic Load Balancing, to a server whose answers are empty. */
export async function targetGroups(log: RequestLog): Promise<void> {
  const server = await serveOnLoopback(
    createServer(async (request, response) => {
      const { Action: operation = '', ...input } = Object.fromEntries(new URLSearchParams(await text(request)));
      log.requests.push({ service: 'elasticloadbalancing', operation, input });
      response.end(`<${operation}Response><${operation}Result></${operation}Result></${operation}Response>`);
    }),
  );
  try {
    const credentials = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' };
    const groups = targetGroupsOf({ AWS_REGION: 'eu-central-1', AWS_ENDPOINT_URL: server.url, ...credentials });
    await groups.describe(TARGET_GROUP);
    await groups.register(TARGET_GROUP, [{ id: 'i-1', port: 80 }]);
    await groups.deregister(TARGET_GROUP, [{ id: 'i-1', port: 80 }]);
  } finally {
    await server.close();
  }
}
