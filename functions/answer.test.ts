import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import type { CloudFormationCustomResourceEvent } from 'aws-lambda';
import { expect, onTestFinished, test } from 'vitest';
import { serveOnLoopback } from '../sim/loopback-server.ts';
import { runAndRespond } from './answer.ts';

async function cloudFormation(status: number, request: object) {
  const answers: object[] = [];
  const server = await serveOnLoopback(
    createServer(async (put, response) => {
      answers.push({ method: put.method, type: put.headers['content-type'], ...JSON.parse(await text(put)) });
      response.writeHead(status).end();
    }),
  );
  onTestFinished(() => server.close());
  const event = { ResponseURL: server.url, StackId: 's', RequestId: 'r', LogicalResourceId: 'Group', ...request };
  return { answers, event: event as CloudFormationCustomResourceEvent };
}

test('a SUCCESS response has the attributes, and no Content-Type, which would break the presigned URL', async () => {
  const { answers, event } = await cloudFormation(200, { RequestType: 'Create' });
  await runAndRespond(event, async () => ({ Release: 'r1' }));
  const ids = { StackId: 's', RequestId: 'r', LogicalResourceId: 'Group', PhysicalResourceId: 'Group' };
  expect(answers).toEqual([{ method: 'PUT', type: undefined, Status: 'SUCCESS', Data: { Release: 'r1' }, ...ids }]);
});

test('a FAILED response keeps the physical id, and truncates a long reason', async () => {
  const { answers, event } = await cloudFormation(200, { RequestType: 'Update', PhysicalResourceId: 'before' });
  await runAndRespond(event, () => Promise.reject(new Error('x'.repeat(5_000))));
  expect(answers).toMatchObject([{ Status: 'FAILED', Reason: 'x'.repeat(1_000), PhysicalResourceId: 'before' }]);
});

test.each([
  ['Create', 'SUCCESS', 'new'],
  ['Create', 'FAILED', 'Group'],
  ['Update', 'SUCCESS', 'new'],
  ['Update', 'FAILED', 'before'],
  ['Delete', 'SUCCESS', 'before'],
])('given a new physical id, a %s request that ends in %s responds with the id %s', async (RequestType, Status, id) => {
  const { answers, event } = await cloudFormation(200, { RequestType, PhysicalResourceId: 'before' });
  await runAndRespond(event, async () => (Status === 'SUCCESS' ? {} : Promise.reject(new Error('no'))), 'new');
  expect(answers).toMatchObject([{ Status, PhysicalResourceId: id }]);
});

test('throws if CloudFormation does not accept the response, so that Lambda retries', async () => {
  const { event } = await cloudFormation(503, { RequestType: 'Create' });
  await expect(runAndRespond(event, async () => ({}))).rejects.toThrow('status 503');
});
