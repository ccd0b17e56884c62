import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { CloudWatchLogsClient, CreateLogGroupCommand, PutLogEventsCommand } from '@aws-sdk/client-cloudwatch-logs';
import { expect, onTestFinished } from 'vitest';
import type { Launch } from '../../../lib/agent/drivers/driver.ts';
import { LogGroup } from '../../../lib/agent/log-group.ts';
import type { AgentOptions } from '../../../lib/agent/options.ts';
import { run } from '../../../lib/cli/program.ts';
import { templateSchema } from '../../../lib/model/template.ts';
import { serveOnLoopback } from '../../../sim/loopback-server.ts';
import { berthCommand } from '../../support/command.ts';

/**
 * Passes requests on to moto. As CloudWatch may, it answers few events at once, and an empty page before each other one.
 * It also applies `logStreamNamePrefix`, which moto ignores.
 */
async function pagingProxy(moto: string): Promise<string> {
  const server = createServer(async (request, response) => {
    const { nextToken, ...input } = (await json(request)) as { nextToken?: string; logStreamNamePrefix?: string };
    response.setHeader('content-type', 'application/x-amz-json-1.1');
    if (!nextToken?.startsWith('full ')) {
      response.end(JSON.stringify({ events: [], nextToken: `full ${nextToken ?? ''}` }));
      return;
    }
    const { 'content-length': _, host: __, connection: ___, ...headers } = request.headers as Record<string, string>;
    const body = JSON.stringify({ ...input, limit: 2, nextToken: nextToken.slice('full '.length) || undefined });
    const answer = await fetch(moto, { method: 'POST', headers, body });
    const page = (await answer.json()) as { events?: { logStreamName: string }[] };
    const events = page.events?.filter(({ logStreamName }) =>
      logStreamName.startsWith(input.logStreamNamePrefix ?? ''),
    );
    response.writeHead(answer.status).end(JSON.stringify({ ...page, events }));
  });
  const proxy = await serveOnLoopback(server);
  onTestFinished(() => proxy.close());
  return proxy.url;
}

/** Writes to an agent group's log group in moto as Docker would, and reads it with `berth logs`. */
export async function expectLogs(
  given: Readonly<Record<string, string | undefined>>,
  logGroupName: string,
): Promise<void> {
  const client = new CloudWatchLogsClient();
  const group = new LogGroup(logGroupName, { log: expect.fail } as unknown as AgentOptions);
  onTestFinished(() => client.destroy());
  onTestFinished(() => group.close());
  await client.send(new CreateLogGroupCommand({ logGroupName }));
  const began = Date.now();
  const print = async (serviceId: string, slot: number, taskId: string, lines: Record<string, number>) => {
    const task = { pool: 'prod', serviceId, slot, slotKey: `prod#${serviceId}#${slot}`, taskId, nodeId: 'n1' };
    const { template } = await group.withLogging({ task, template: templateSchema.parse({ image: 'i' }) } as Launch);
    const logStreamName = template.logging?.options['awslogs-stream'];
    const logEvents = Object.entries(lines).map(([message, ago]) => ({ message, timestamp: began - ago * 1000 }));
    await client.send(new PutLogEventsCommand({ logGroupName, logStreamName, logEvents }));
  };
  await print('shop', 1, 'a', { old: 7_200, one: 50, three: 30, '\u001b[2J<b>five</b>': 10 });
  await print('shop', 10, 'b', { two: 40, four: 20 });
  await print('shop2', 1, 'c', { other: 5 });

  const env = { ...given, AWS_ENDPOINT_URL_CLOUDWATCH_LOGS: await pagingProxy(`${process.env.AWS_ENDPOINT_URL}`) };
  const textsOf = (out: string): string[] => out.match(/(?<= \| ).*/g) ?? [];
  const logs = async (line: string) => textsOf((await berthCommand(env, `logs --pool prod ${line}`.split(' '))).out);
  const five = '\\u001b[2J<b>five</b>';
  expect(await logs('shop')).toEqual(['old', 'one', 'two', 'three', 'four', five]);
  expect(await logs('shop --tail 3')).toEqual(['three', 'four', five]);
  expect(await logs('shop#1 --since 1h')).toEqual(['one', 'three', five]);

  const ended = new AbortController();
  let followed = '';
  const out = (text: string): void => {
    followed += text;
  };
  const io = { env, out, err: () => undefined, input: Readable.from([]), signal: ended.signal };
  const following = run('logs shop#1 --pool prod --follow --tail 2'.split(' '), io);
  await expect.poll(() => textsOf(followed)).toEqual(['three', five]);
  await print('shop', 1, 'd', { late: 11, six: -1, seven: -1, eight: -1 });
  await expect.poll(() => textsOf(followed)).toEqual(['three', five, 'late', 'six', 'seven', 'eight']);
  ended.abort();
  expect(await following).toBe(0);
}
