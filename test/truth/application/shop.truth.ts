import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { docker, insideOf, type LinkedDockerd } from '../../../bench/dockerd.ts';
import { logsOf } from '../../../lib/agent/logs.ts';
import { runAgent } from '../../../lib/agent/run-agent.ts';
import { readRecords } from '../../../lib/agent/state.ts';
import { connect } from '../../../lib/client/index.ts';
import { type Engine, startEngine } from '../../../local/engine.ts';
import { berthCommand } from '../../support/command.ts';
import { startCommand } from '../command.ts';
import { IMAGES, makeImages } from './images.ts';

/** examples/shop.yaml on two nodes. Traefik and a visitor run on the first one. The tests build on each other. */

const VISITOR = fileURLToPath(new URL('visitor.mjs', import.meta.url));
const dir = mkdtempSync(join(tmpdir(), 'berth-shop-'));
const NODES = (JSON.parse(process.env.TRUTH_NODES as string) as LinkedDockerd[]).map((daemon, at) => ({
  ...daemon,
  id: `n${at + 1}`,
  stateDir: join(dir, `n${at + 1}`),
}));
type Node = (typeof NODES)[number];

const warnings: string[] = [];
/** One line for each request of the visitor, such as `200 web1 CONTAINER`. */
const answers: string[] = [];
const agents = new Map<Node, () => Promise<void>>();
const stops: (() => unknown)[] = [];
let engine: Engine;
let [dbNode, otherNode] = NODES as [Node, Node];

beforeAll(async () => {
  [engine] = await Promise.all([startEngine({ scheduler: true }), ...NODES.map(({ command }) => makeImages(command))]);
  await berth('pool set shop --create --shards 1 --heartbeat 90 --max-lost 50', []);
  await Promise.all(NODES.map(startAgent));
});
afterAll(async () => {
  await Promise.all([...stops, ...agents.values()].map((stop) => stop()));
  await engine?.stop();
  rmSync(dir, { recursive: true });
});

// After a failure, each further test would only wait for its timeout.
let hasFailed = false;
beforeEach(({ skip, onTestFailed }) => {
  skip(hasFailed);
  onTestFailed(() => {
    hasFailed = true;
  });
});

/** Answers once its node is registered. */
function startAgent(node: Node): Promise<unknown> {
  const { id, command: runtime, address, stateDir } = node;
  const [client, ended] = [connect({ env: engine.agentEnv(id) }), new AbortController()];
  const output = { log: () => undefined, warn: (line: string) => void warnings.push(`${id}: ${line}`) };
  const options = { berth: client, pool: 'shop', node: id, stateDir, runtime, address, signal: ended.signal };
  return new Promise((onRegistered, fail) => {
    const done = runAgent({ ...options, ...output, onRegistered }).catch(fail);
    agents.set(node, async () => {
      ended.abort();
      await done;
      client.close();
    });
  });
}

/** Runs a command that must succeed, and answers all that it prints. */
async function berth(line: string, more = ['--pool=shop'], variables = {}): Promise<string> {
  const { status, out, err } = await berthCommand({ ...engine.env, ...variables }, [...line.split(' '), ...more]);
  expect(status, `berth ${line}\n${out}${err}\n${warnings.join('\n')}`).toBe(0);
  return out + err;
}

function apply(web: string, more = ''): Promise<string> {
  const variables = { WEB_IMAGE: web, DB_IMAGE: IMAGES.db, DB_PASSWORD: 'open-sesame' };
  return berth(`apply --timeout 2m -f examples/shop.yaml ${more}`.trim(), ['--pool=shop'], variables);
}

const until = <T>(read: () => T) => expect.poll(read, { interval: 250 });

/** The tasks of a service that have not ended, as the agents know them. */
const tasksOf = (service: string) =>
  NODES.flatMap((node) =>
    readRecords(node.stateDir).flatMap(({ name, task, end }) =>
      task.serviceId === `shop_${service}` && !end ? { node, name } : [],
    ),
  );

async function linesOf({ node, name }: ReturnType<typeof tasksOf>[number]): Promise<string[]> {
  return (await docker(node.command, 'logs', name)).split('\n');
}

/** What the database answers, which differs for each of its containers. */
async function answerOfDb(): Promise<string> {
  const [db] = tasksOf('db');
  return docker(db?.node.command as string, 'exec', db?.name as string, 'cat', '/tmp/index.html');
}

const lastLinesOfWorkers = async () => (await Promise.all(tasksOf('worker').map(linesOf))).map((lines) => lines.at(-1));

/** Waits until only the tasks that are wanted are left and each has answered. No request may have failed. */
async function expectServed(release: string, replicas: number): Promise<void> {
  await until(() => tasksOf('web')).toHaveLength(replicas);
  const from = answers.length;
  await until(() => [...new Set(answers.slice(from))].filter((line) => line.includes(release))).toHaveLength(replicas);
  expect(answers.filter((line) => !/^200 web[12] \w+$/.test(line))).toEqual([]);
}

/** Runs a program in the network of the first node. It ends with that node's daemon at the latest. */
function runOnFirstNode(...command: string[]) {
  const child = spawn(insideOf(NODES[0]?.command as string), command, { stdio: ['pipe', 'pipe', 'inherit'] });
  stops.push(() => child.stdin.end());
  return createInterface(child.stdout);
}

function startProxy(): void {
  const folder = join(dir, 'traefik');
  mkdirSync(folder);
  const routers = { shop: { rule: 'PathPrefix(`/`)', service: 'shop_web-80' } };
  writeFileSync(join(folder, 'routers.yaml'), JSON.stringify({ http: { routers } }));
  const words = `service endpoints shop_web --pool shop --traefik ${folder}/shop.yaml --watch`.split(' ');
  const watcher = startCommand({ command: [process.execPath, 'bin/berth.mjs', ...words], env: engine.env });
  stops.push(() => watcher.stop());
  const flags = [
    `--providers.file.directory=${folder}`,
    '--entrypoints.web.address=127.0.0.1:8000',
    '--global.checknewversion=false',
    '--global.sendanonymoususage=false',
  ];
  runOnFirstNode('sh', '-c', '"$@" & read -r _; kill $!', 'sh', process.env.TRUTH_TRAEFIK as string, ...flags).resume();
}

it('runs the stack without a warning, and the workers of both nodes reach the database from their start', async () => {
  expect(await apply(IMAGES.web1)).not.toMatch(/warning/i);
  startProxy();
  runOnFirstNode(process.execPath, VISITOR, 'http://127.0.0.1:8000/').on('line', (line) => {
    // The requests count from the first that Traefik has served.
    if (answers.length > 0 || line.startsWith('200')) answers.push(line);
  });
  if (tasksOf('db')[0]?.node !== dbNode) [dbNode, otherNode] = [otherNode, dbNode];
  const answer = await answerOfDb();
  const migrations = await Promise.all(
    NODES.map(({ stateDir }) => logsOf(stateDir, 'shop_migrate', 10).catch(() => [])),
  );
  expect(migrations.flat().map(({ output }) => output.trim())).toEqual([answer]);
  expect(tasksOf('worker').map(({ node }) => node.id)).toEqual(['n1', 'n2']);
  for (const worker of tasksOf('worker')) expect(new Set(await linesOf(worker))).toEqual(new Set([answer]));
  await expectServed('web1', 3);
});

it('fails no request in a rollout', async () => {
  await apply(IMAGES.web2);
  await expectServed('web2', 3);
});

it('fails no request in a scale-up', async () => {
  await berth('service scale shop_web --replicas 4 --timeout 2m');
  await expectServed('web2', 4);
});

it('fails no request and no query while an agent is down, nor when it is back', async () => {
  const before = [...tasksOf('web'), ...tasksOf('worker')];
  const worker = tasksOf('worker').find(({ node }) => node === otherNode) as (typeof before)[number];
  const expectMoreQueries = async () => {
    const { length } = await linesOf(worker);
    await until(async () => (await linesOf(worker)).length).toBeGreaterThan(length + 1);
  };
  await agents.get(otherNode)?.();
  await expectMoreQueries();
  await startAgent(otherNode);
  await expectMoreQueries();
  expect(new Set(await linesOf(worker))).toEqual(new Set([await answerOfDb()]));
  expect([...tasksOf('web'), ...tasksOf('worker')]).toEqual(before);
  await expectServed('web2', 4);
});

it('fails no request in a drain', async () => {
  await berth(`node drain shop ${otherNode.id} on`, []);
  await until(() => [...tasksOf('web'), ...tasksOf('worker')].map(({ node }) => node.id)).toEqual(
    Array(6).fill(dbNode.id),
  );
  await expectServed('web2', 4);
  await berth(`node drain shop ${otherNode.id} off`, []);
});

it('lets the same workers find the database after it has moved to the other node', async () => {
  const [workers, before] = [tasksOf('worker'), await answerOfDb()];
  const db = { 'x-berth': { movable: true }, deploy: { placement: { constraints: [`node.id == ${otherNode.id}`] } } };
  writeFileSync(join(dir, 'move.yaml'), JSON.stringify({ services: { db, web: { deploy: { replicas: 4 } } } }));
  await apply(IMAGES.web2, `-f ${dir}/move.yaml`);
  await until(() => tasksOf('db').map(({ node }) => node.id)).toEqual([otherNode.id]);
  const answer = await answerOfDb();
  expect(answer).not.toBe(before);
  await until(lastLinesOfWorkers).toEqual([answer, answer]);
  expect(tasksOf('worker')).toEqual(workers);
  await expectServed('web2', 4);
});
