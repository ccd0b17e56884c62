import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { DynamoDBClient, ListTablesCommand } from '@aws-sdk/client-dynamodb';
import { describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '../client/index.ts';
import { limitedClient, requestHandler } from './requests.ts';

/** A server that treats its first request by `lose`, and answers all others with `{}`. */
async function serverThat(lose: (response: ServerResponse) => void) {
  const seen = { requests: 0, endpoint: '' };
  const server = createServer((_request, response) => (seen.requests++ === 0 ? lose(response) : response.end('{}')));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  seen.endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return seen;
}

const half = (response: ServerResponse) => response.writeHead(200, { 'content-length': 1_000 }).write('{');
const LOSSES: [string, (response: ServerResponse) => void][] = [
  ['no answer', () => undefined],
  ['half of an answer', half],
  [
    'an answer that trickles',
    (response) => {
      half(response);
      const timer = setInterval(() => response.write(' '), 50);
      response.once('close', () => clearInterval(timer));
    },
  ],
];

function listTables(endpoint: string, maxAttempts: number) {
  const config = {
    endpoint,
    maxAttempts,
    region: 'us-east-1',
    credentials: { accessKeyId: 'a', secretAccessKey: 'b' },
  };
  const client = limitedClient(DynamoDBClient, config, { ...requestHandler, requestTimeout: 300 });
  return client.send(new ListTablesCommand({}));
}

describe('a request', () => {
  it.each(LOSSES)('is sent again after %s', async (_what, lose) => {
    const seen = await serverThat(lose);
    await listTables(seen.endpoint, 20);
    expect(seen.requests).toBeGreaterThan(1);
  });

  it.each(LOSSES.slice(0, 2))('names the service when it fails after %s', async (_what, lose) => {
    const { endpoint } = await serverThat(lose);
    await expect(listTables(endpoint, 1)).rejects.toMatchObject({
      name: 'TimeoutError',
      message: expect.stringContaining('DynamoDB'),
    });
  });

  it.each(['report', 'tasksOf'] as const)('of %s ends with its signal', async (call) => {
    const ending = new AbortController();
    const { endpoint } = await serverThat(() => ending.abort(new Error('enough')));
    const names = ['TABLE_NODES', 'TABLE_TASKS', 'TABLE_PLANS', 'TABLE_POOLS', 'QUEUE_PLANS', 'QUEUE_REPORTS'];
    const berth = connect({
      env: {
        ...Object.fromEntries(names.map((name) => [`BERTH_${name}`, `${endpoint}/1/${name}`])),
        AWS_ENDPOINT_URL: endpoint,
        AWS_REGION: 'us-east-1',
        AWS_ACCESS_KEY_ID: 'a',
        AWS_SECRET_ACCESS_KEY: 'b',
      },
    });
    const { signal } = ending;
    const answer = call === 'report' ? berth.report('p', 'n', [], { signal }) : berth.tasksOf('p', 'n', { signal });
    await expect(answer).rejects.toThrow('enough');
  });
});
