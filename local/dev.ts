import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AgentOptions, runAgent } from '../lib/agent/run-agent.ts';
import { type Berth, connect, PoolNotFoundError } from '../lib/client/index.ts';
import { pause } from '../lib/client/pause.ts';

/** The pool of `berth up --dev`. */
export const DEV_POOL = 'dev';

/** Each agent has a loopback address of its own, so that all can publish the same port. Only Linux has those without a set-up. */
export function loopbackAddress(place: number): string {
  return process.platform === 'linux' ? `127.0.0.${place + 1}` : '127.0.0.1';
}

const NODES = [1, 2, 3].map((at) => ({ node: `dev-${at}`, address: loopbackAddress(at) }));

export const DEV_AGENT = {
  pool: DEV_POOL,
  runtime: 'auto',
  allowProcesses: true,
  // The nodes share one Docker, and only its DNS has the names of all of them.
  dnsAliases: true,
  endTasks: true,
  sendLastLines: true,
} as const satisfies Partial<AgentOptions>;

/** Two of three may fall silent, which is what people try on one machine. */
const SETTINGS = { heartbeatSeconds: 30, downAfterSeconds: 30, orphanAfterSeconds: 60, maxLostPercent: 100 };

export interface DevOptions {
  readonly env: Readonly<Record<string, string>>;
  /** The engine's data directory, where the agents keep their state too. */
  readonly dataDir: string | undefined;
  readonly log: (node: string, line: string) => void;
}

export interface DevPool {
  /** The folder that has a state directory for each node. */
  readonly stateDir: string;
  /** Settles with the reason when an agent cannot go on. */
  readonly failed: Promise<Error>;
  /** Ends the agents and their tasks. */
  stop(): Promise<void>;
}

/** The agents share one machine, so they meet the same problem, such as a Docker that does not run. Only the first tells it. */
export function withoutEchoes(log: DevOptions['log']): DevOptions['log'] {
  let last: { readonly node: string; readonly line: string } | undefined;
  return (node, line) => {
    if (line === last?.line && node !== last.node) return;
    last = { node, line };
    log(node, line);
  };
}

export async function makeDevPool(berth: Berth): Promise<void> {
  await berth.pool(DEV_POOL).catch((error: unknown) => {
    if (!(error instanceof PoolNotFoundError)) throw error;
    return berth.registerPool({ pool: DEV_POOL, shards: 1, settings: SETTINGS });
  });
}

/** Makes the pool if it is missing, and runs three agents in this process. Returns when their nodes are ready. */
export async function startDevPool({ env, dataDir, log }: DevOptions): Promise<DevPool> {
  const berth = connect({ env });
  await makeDevPool(berth);
  const stateDir = dataDir === undefined ? mkdtempSync(join(tmpdir(), 'berth-agents-')) : join(dataDir, 'agents');
  const ending = new AbortController();
  const warn = withoutEchoes(log);
  const agents = NODES.map(({ node, address }) =>
    runAgent({
      ...DEV_AGENT,
      berth,
      node,
      address,
      stateDir: join(stateDir, node),
      signal: ending.signal,
      log: (line) => log(node, line),
      warn: (line) => warn(node, line),
    }),
  );
  const failed = new Promise<Error>((resolve) => Promise.all(agents).catch(resolve));
  const stop = async (): Promise<void> => {
    ending.abort();
    await Promise.allSettled(agents);
    berth.close();
    if (dataDir === undefined) rmSync(stateDir, { recursive: true, force: true });
  };
  const isReady = async (): Promise<boolean> => {
    const { nodes } = await berth.snapshot(DEV_POOL);
    return NODES.every(({ node }) => nodes.some(({ nodeId, status }) => nodeId === node && status === 'ready'));
  };
  // A node that an operator has set down stays so, and must not keep the engine from starting.
  for (let tries = 0; tries < READY_TRIES && !(await isReady()); tries++) {
    const failure = await Promise.race([failed, pause(READY_PAUSE_MS)]);
    if (!failure) continue;
    await stop();
    throw failure;
  }
  return { stateDir, failed, stop };
}

const READY_TRIES = 200;
const READY_PAUSE_MS = 100;
