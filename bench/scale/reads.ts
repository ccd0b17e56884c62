import { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import { nodeNames, planOn } from '../../demo/run/load.ts';
import { chunksOf } from '../../lib/chunks.ts';
import { run } from '../../lib/cli/program.ts';
import { berthOver } from '../../lib/client/berth.ts';
import { openConnection } from '../../lib/client/connection.ts';
import type { Berth } from '../../lib/client/index.ts';
import { QUESTIONS } from '../../lib/console/questions.ts';
import { expectStatuses } from '../bed.ts';
import { median } from '../figure.ts';
import { SILENT } from '../input-readers.ts';
import { Deployment } from './deployment.ts';
import { Host, replace } from './process-clock.ts';

const POOL = 'reads';
const TASKS_ON_A_NODE = 20;
/** A plan of this size fits one transaction. */
const PLAN_NODES = 2;
const PLANS_AT_ONCE = 100;
const RUNS = 3;

export interface ReadLoad {
  readonly nodes: number;
  /** The folder of the built functions. */
  readonly bundles: string;
}

/** The CPU time of a call, and that of only sending its requests to DynamoDB and decoding their responses. */
export interface ReadTimes {
  readonly name: string;
  readonly ms: number;
  readonly readsMs: number;
}

async function command(line: string): Promise<void> {
  const status = await run(line.split(' '), { ...SILENT, env: process.env });
  if (status > 1) throw new Error(`berth ${line} has ended with status ${status}`);
}

const CALLS: Readonly<Record<string, (berth: Berth) => Promise<unknown>>> = {
  snapshot: (berth) => berth.snapshot(POOL),
  'berth status': () => command('status'),
  'berth task list': () => command(`task list --pool ${POOL}`),
  'berth node list': () => command(`node list --pool ${POOL}`),
  'berth audit': () => command(`audit --pool ${POOL}`),
  "the console's first page": async (berth) =>
    JSON.stringify(await QUESTIONS.status.read(berth, {}, { now: Date.now(), prefix: undefined })),
};

/** Times what users call, in a new deployment whose nodes have 20 tasks each. Each figure is a median after a warm-up. */
export function runReads({ nodes, bundles }: ReadLoad, onProgress: (line: string) => void): Promise<ReadTimes[]> {
  return Deployment.run({ bundles, countsCpu: false }, async ({ clock }) => {
    const connection = openConnection();
    const berth = berthOver(connection);
    await fill(berth, nodes);
    const cpuMsOf = async (work: () => Promise<unknown>): Promise<number> => {
      const host = new Host();
      await clock.sleep(0, host);
      await work();
      await clock.sleep(0, clock.model);
      return host.cpuMs;
    };
    const times: ReadTimes[] = [];
    for (const [name, call] of Object.entries(CALLS)) {
      onProgress(`${name} with ${nodes} nodes`);
      const requests = await requestsOf(() => call(berth));
      const readAlone = async (): Promise<void> => {
        for (const request of requests) await connection.dynamo.send(request);
      };
      const [whole, reads]: [number[], number[]] = [[], []];
      while (whole.length < RUNS) {
        whole.push(await cpuMsOf(() => call(berth)));
        reads.push(await cpuMsOf(readAlone));
      }
      times.push({ name, ms: median(whole), readsMs: median(reads) });
    }
    return times;
  });
}

async function fill(berth: Berth, count: number): Promise<void> {
  const nodes = nodeNames(count);
  await berth.registerPool({ pool: POOL, shards: 16 });
  await berth.registerNodes(
    nodes.map((nodeId) => ({ pool: POOL, nodeId, capacity: { cpu: 64_000, memory: 262_144 } })),
  );
  const plans = chunksOf(nodes, PLAN_NODES).map((some, at) =>
    planOn(
      POOL,
      at,
      some.flatMap((node): string[] => Array(TASKS_ON_A_NODE).fill(node)),
    ),
  );
  for (const some of chunksOf(plans, PLANS_AT_ONCE))
    expectStatuses(await Promise.all(some.map((plan) => berth.submit(plan))), { applied: some.length });
}

type Request = Parameters<DynamoDBDocumentClient['send']>[0];

/** The requests that any document client sends during `work`. */
async function requestsOf(work: () => Promise<unknown>): Promise<Request[]> {
  const requests: Request[] = [];
  const { send } = DynamoDBDocumentClient.prototype;
  const restore = replace(
    DynamoDBDocumentClient.prototype,
    'send',
    function (this: unknown, ...call: Parameters<typeof send>) {
      requests.push(call[0]);
      return send.apply(this, call);
    },
  );
  await work().finally(restore);
  return requests;
}
