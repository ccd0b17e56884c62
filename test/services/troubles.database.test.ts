import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import type { StatusProblem } from '../../lib/client/index.ts';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';

/**
 * Each test stages one trouble beside a service that is well, and runs the commands that Berth then suggests. The status
 * covers all pools, so the tests share one, and each leaves it well.
 */

let bed: RunningBerth;
beforeAll(async () => {
  bed = await startRunningBerth();
  await bed.addPool({ pool: 'prod' }, 2);
  await apply('well', 'serve', { constraints: [{ key: 'node.id', is: '==', value: 'n1' }] });
  // The first apply turns heartbeats on, and scripted agents send none.
  await bed.berth.changePool('prod', { heartbeatSeconds: null });
  await bed.berth.waitForServices('prod', ['well']);
});
afterAll(() => bed.stop());
afterEach(async () => {
  await bed.berth.removeService('prod', 'app');
  await passWithLiveAgents();
  expect(await bed.berth.serviceStatuses('prod')).toHaveLength(1);
  expect((await berth('berth status')).out).toMatch(/^All is well/);
});

const berth = (line: string) => bed.command(line.replace('berth ', ''));

/** Scripted agents send no heartbeats by themselves, so the status would call their nodes silent. */
async function passWithLiveAgents(): Promise<void> {
  for (const node of ['n1', 'n2']) await bed.berth.report('prod', node);
  await bed.pass(10);
}

function apply(serviceId: string, line: string, policy: object = {}, template: object = {}) {
  const own = { driver: 'process' as const, command: line.split(' '), ...template };
  return bed.berth.apply('prod', [{ serviceId, template: own, update: { monitorSeconds: 1 }, ...policy }]);
}

/** The status must soon have exactly these problems. Answers what its suggestion prints, whose own suggestions must work too. */
async function suggestedFor(...codes: string[]): Promise<string> {
  await passWithLiveAgents();
  const problems: StatusProblem[] = JSON.parse((await berth('berth status --json')).out).problems;
  const told = ({ code, causedBy }: StatusProblem) => (causedBy === undefined ? code : `so ${code}`);
  expect(problems.map(told).sort()).toEqual(codes);
  const { status, out } = await berth('berth status');
  expect([status, out]).toEqual([3, expect.stringMatching(/^1 problem:/)]);
  const suggested = await berth(/next: (.*)/.exec(out)?.[1] ?? '');
  expect(suggested.status, suggested.err).toBe(0);
  for (const [, next = ''] of suggested.out.matchAll(/^next: (.*)/gm)) expect((await berth(next)).status, next).toBe(0);
  return suggested.out;
}

it('a crash loop blames no node, and tells the time of the next restart', async () => {
  await apply('app', 'exit 7', { restart: { delaySeconds: 300 } });
  expect(await suggestedFor('service-failing')).toContain('exit status 7');
  expect((await berth('berth why app')).out).toMatch(/is scheduled on n\d at 20\d\d-/);
});

it('a service that fits nowhere names each shortage, and leaves an event', async () => {
  await apply('app', 'serve', {}, { reservations: { cpu: 900_000, memory: 90_000_000 } });
  expect(await suggestedFor('service-blocked')).toMatch(/needs 900 CPU, and no node has more.*needs 90000000 MiB/);
  expect((await berth('berth events --kind service-blocked')).out).toContain('app has a task');
});

it.each([
  ['pause', 'service-paused'],
  ['rollback', 'service-rolled-back'],
])('an update that fails with the action %s', async (failureAction, code) => {
  const update = { order: 'start-first', monitorSeconds: 1, failureAction };
  await apply('app', 'serve', { update });
  await bed.berth.waitForServices('prod', ['app']);
  await apply('app', 'exit 9', { update: { ...update, monitorSeconds: 600 } });
  expect(await suggestedFor(code)).toContain('exit status 9');
});

it('a node that is down', async () => {
  await berth('berth node mark n2 down');
  expect(await suggestedFor('node-down')).toMatch(/^Node n2 is down/);
  await berth('berth node mark n2 ready');
});

it('a pool whose nodes are all closed is one problem, also with a service that waits for it', async () => {
  await berth('berth node drain n2 on');
  await berth('berth node eligibility n1 ineligible');
  await apply('app', 'serve');
  const codes = ['node-ineligible', 'so pool-unschedulable', 'so service-blocked'];
  // Its suggestion makes the node eligible.
  expect(await suggestedFor(...codes)).toMatch(/^Node n1 is ineligible/);
  await berth('berth node drain n2 off');
  await berth('berth node eligibility n2 eligible');
});

it('a message that is no plan', async () => {
  const message = { MessageBody: '{"password": "hidden', MessageGroupId: 'prod', MessageDeduplicationId: 'typo' };
  await bed.sqs.send(new SendMessageCommand({ QueueUrl: bed.queues.plans, ...message }));
  expect(await suggestedFor('messages-parked')).toContain('JSON');
  for (const { messageId } of await bed.berth.quarantine.list()) await berth(`berth quarantine discard ${messageId}`);
});
