import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { serveOnLoopback } from '../../sim/loopback-server.ts';
import { targetGroupsOf } from './target-groups.ts';

const xml = (path: string, content: string): string =>
  path.split('/').reduceRight((inner, tag) => `<${tag}>${inner}</${tag}>`, content);

it('marks a target as unchecked only while its target group has no load balancer or no health check', async () => {
  let result = '';
  const server = await serveOnLoopback(
    createServer(async (request, response) => {
      const action = new URLSearchParams(await text(request)).get('Action');
      response.end(xml(`${action}Response/${action}Result`, result));
    }),
  );
  onTestFinished(() => server.close());
  const credentials = { AWS_ACCESS_KEY_ID: 'test', AWS_SECRET_ACCESS_KEY: 'test' };
  const groups = targetGroupsOf({ AWS_REGION: 'eu-central-1', AWS_ENDPOINT_URL: server.url, ...credentials });
  for (const [state, code, isAttached, isUnchecked] of [
    ['unused', 'Target.NotInUse', true, false],
    ['unused', 'Target.NotInUse', false, true],
    ['unused', 'Target.InvalidState', true, false],
    ['unused', 'Target.IpUnusable', true, false],
    ['unavailable', 'Elb.InternalError', true, false],
    ['unavailable', 'Target.HealthCheckDisabled', true, true],
  ] as const) {
    const health = xml('TargetHealth', xml('State', state) + xml('Reason', code) + xml('Description', 'why'));
    result =
      xml('TargetHealthDescriptions/member', xml('Target', xml('Id', 'i-1') + xml('Port', '80')) + health) +
      xml('TargetGroups/member/LoadBalancerArns', isAttached ? xml('member', 'front') : '');
    expect((await groups.describe('web'))?.targets, code).toEqual([
      { id: 'i-1', port: 80, state, reason: 'why', isUnchecked },
    ]);
  }
});

it('allows a target group by its tag, caches that briefly, and also allows it if the tags cannot be read', async () => {
  const tagged = (key: string): string =>
    xml(
      'DescribeTagsResponse/DescribeTagsResult/TagDescriptions/member/Tags/member',
      xml('Key', key) + xml('Value', 'true'),
    );
  const failure = (code: string): string => xml('ErrorResponse/Error/Code', code);
  let answer = '';
  const server = await serveOnLoopback(
    createServer((_, response) => response.writeHead(answer.includes('Error') ? 400 : 200).end(answer)),
  );
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => server.close().finally(() => vi.useRealTimers()));
  const env = {
    AWS_REGION: 'eu-central-1',
    AWS_ENDPOINT_URL: server.url,
    AWS_ACCESS_KEY_ID: 'test',
    AWS_SECRET_ACCESS_KEY: 'test',
  };
  const warn = vi.fn();
  const groups = targetGroupsOf({ ...env, BERTH_TARGET_GROUP_TAG: 'ours' }, warn);
  for (const [next, afterMs, isAllowed] of [
    [tagged('theirs'), 0, false],
    [tagged('ours'), 1_000, false],
    [tagged('ours'), 30_000, true],
    [failure('TargetGroupNotFound'), 30_000, false],
    [failure('Throttling'), 30_000, true],
  ] as const) {
    answer = next;
    vi.setSystemTime(Date.now() + afterMs);
    expect(await groups.isTagged?.('web'), next).toBe(isAllowed);
  }
  expect(warn).toHaveBeenCalledTimes(2);
  expect(targetGroupsOf(env).isTagged).toBeUndefined();
});
