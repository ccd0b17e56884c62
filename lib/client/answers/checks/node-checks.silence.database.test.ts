import { afterEach, beforeEach, expect, it } from 'vitest';
import { type BerthBed, startBerthBed } from '../../../../test/beds/berth.ts';
import { reporterOver, reportMessage } from '../../../../test/beds/reporter.ts';
import { PROD } from '../../../../test/support/builders.ts';
import { berthCommandWith } from '../../../../test/support/command.ts';
import { placed, reported } from '../../../../test/support/running.ts';
import { AGENT_LEVEL_LABELS } from '../../../model/template-keys.ts';
import { heartbeatPartition } from '../../../store/keys.ts';
import { queryPartition } from '../../../store/pages.ts';
import type { EpochMs } from '../../../time.ts';

/** A pool without heartbeats. The nodes `n1` and `n2` run Berth's agent, and `other` runs another one. */

let bed: BerthBed;
beforeEach(async () => {
  bed = await startBerthBed();
  await bed.berth.registerPool({ pool: 'prod', shards: 1 });
  for (const node of ['n1', 'n2']) await register(node, AGENT_LEVEL_LABELS);
  await register('other', {});
});
afterEach(() => bed.stop());

async function send(nodeId: string, ...reports: object[]): Promise<void> {
  const outcome = await reporterOver(bed.connection).deliver(reportMessage({ pool: 'prod', nodeId, reports }, bed.now));
  expect([outcome.codes, outcome.failed.size]).toEqual([[], 0]);
}

const register = (node: string, labels: object) =>
  send(node, { kind: 'registration', capacity: { cpu: 1000 }, labels });
const berth = (line: string) =>
  berthCommandWith({ env: bed.env, clock: bed.connection.clock }, line.replace('berth ', '').split(' '));

/** Lets time pass, after which the `living` nodes send a heartbeat. */
async function pass(seconds: number, ...living: string[]): Promise<void> {
  bed.now = (bed.now + seconds * 1000) as EpochMs;
  for (const node of living) await send(node);
}

/** The nodes that the status calls silent, after checking that all other answers name the same ones. */
async function silentNodes(): Promise<string[]> {
  const { problems } = await bed.berth.status();
  const named = problems.flatMap(({ code, subject }) =>
    code === 'node-silent' && subject.kind === 'node' ? [subject.nodeId] : [],
  );
  const list = (await berth('node list --pool prod')).out.split('\n');
  for (const { nodeId, silent = false } of (await bed.berth.nodeMap('prod')).nodes) {
    const answers = [
      silent,
      /its agent is running/.test((await bed.berth.explainNode('prod', nodeId)).says.join()),
      (await berth(`node show ${nodeId} --pool prod`)).out.includes('(silent)'),
      list.some((line) => line.startsWith(nodeId) && line.includes('(silent)')),
    ];
    expect(answers, nodeId).toEqual(answers.map(() => named.includes(nodeId)));
  }
  return named;
}

async function storedTimes(): Promise<string[]> {
  const { connection } = bed;
  const items = await queryPartition(connection, connection.tables.nodes, ['poolShard', heartbeatPartition(PROD, 0)]);
  return items.map(({ nodeId }) => nodeId);
}

/** The statuses of the nodes after a check of heartbeats. */
async function checked(): Promise<Record<string, string>> {
  await reporterOver(bed.connection).checkHeartbeats();
  return Object.fromEntries((await bed.berth.nodeMap('prod')).nodes.map(({ nodeId, status }) => [nodeId, status]));
}

it("names a node of Berth's agent that is silent since its registration, until it reports again", async () => {
  await pass(150, 'n2', 'other');
  expect(await silentNodes()).toEqual([]);
  await pass(200, 'n2');
  expect(await silentNodes()).toEqual(['n1']);
  expect(await checked()).toEqual({ n1: 'ready', n2: 'ready', other: 'ready' });
  expect(await storedTimes()).toEqual(['n1', 'n2']);
  expect((await berth('node list --pool prod')).out).toMatch(/^n2 .* 0 s ago\nother .* -$/m);
  expect((await berth('why n2 --pool prod')).out).toMatch(/arrived 0 s ago.*reports a silent agent/s);
  await send('n1');
  expect(await silentNodes()).toEqual([]);
});

it('suggests a cure that ends the problem, and leaves no time behind', async () => {
  await reported(bed, await placed(bed, { taskId: 'a', slot: 1, nodeId: 'n1' }), 'running');
  await pass(151, 'n2');
  const { status, out } = await berth('status');
  expect([status, out]).toEqual([
    3,
    expect.stringMatching(/Node n1 of pool prod is silent.*start its agent, or remove/s),
  ]);
  const { well, says, next } = await bed.berth.explainNode('prod', 'n1');
  expect([well, says.join()]).toEqual([false, expect.not.stringContaining('accepts new tasks')]);
  for (const command of next) expect(await berth(command)).toMatchObject({ status: 0 });
  expect([await silentNodes(), await storedTimes()]).toEqual([[], ['n2']]);
});

it('marks a dead node once heartbeats are on, and names only those of its own agent when they are off again', async () => {
  await pass(600, 'n2');
  await bed.berth.changePool('prod', { heartbeatSeconds: 90 });
  expect(await silentNodes()).toEqual(['n1']);
  expect(await checked()).toEqual({ n1: 'disconnected', n2: 'ready', other: 'ready' });
  await pass(10, 'n1', 'other');
  await bed.berth.changePool('prod', { heartbeatSeconds: null });
  await pass(600, 'n1');
  expect(await silentNodes()).toEqual(['n2']);
});

it.each([
  ['an agent', () => register('n1', {})],
  ['an operator', () => bed.berth.registerNode({ pool: 'prod', nodeId: 'n1', capacity: {} })],
])('does not count the old time against a node that %s has taken over', async (_who, takeOver) => {
  await pass(1);
  await takeOver();
  await pass(600, 'n2');
  expect(await silentNodes()).toEqual([]);
  await bed.berth.changePool('prod', { heartbeatSeconds: 90 });
  expect(await silentNodes()).toEqual([]);
  expect((await checked()).n1).toBe('ready');
  await pass(100, 'n2', 'other');
  expect((await checked()).n1).toBe('disconnected');
});
