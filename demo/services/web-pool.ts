import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type AgentOptions, runAgent } from '../../lib/agent/run-agent.ts';
import { type Berth, connect, type PoolSpecInput, type ScheduledServiceInput } from '../../lib/client/index.ts';
import type { Engine } from '../../local/engine.ts';

/** A pool of agents in this process, and a web server for them to run. Each node has a loopback address of its own. */

export const SERVICE = 'web';
export const REPLICAS = 3;

/** It ends by itself, so that nothing stays behind for long if the demo is killed. */
const SERVER = `const { VERSION, PORT, BERTH_ADDRESS } = process.env;
if (VERSION === 'broken') process.exit(1);
require('node:http').createServer((_, answer) => answer.end(VERSION + ' ' + process.pid)).listen(PORT, BERTH_ADDRESS);
setTimeout(process.exit, 900000);`;

const CHECK = "require('node:net').connect(process.env.PORT, process.env.BERTH_ADDRESS, process.exit)";

export interface WebPool {
  readonly berth: Berth;
  readonly pool: string;
  /** The service in one version, which each server answers with its pid. The version `broken` ends at once. */
  release(version: string): ScheduledServiceInput;
  /** The agents of these nodes cannot reach Berth. */
  readonly cutOff: Set<string>;
  /** Ends the agents and their tasks. Throws if an agent has failed. */
  stop(): Promise<void>;
}

export async function startWebPool(engine: Engine, spec: PoolSpecInput, nodes: number): Promise<WebPool> {
  const { pool } = spec;
  const berth = connect({ env: engine.env });
  const port = await freePort();
  await berth.registerPool(spec);
  const folder = mkdtempSync(join(tmpdir(), 'berth-services-'));
  const [ending, cutOff] = [new AbortController(), new Set<string>()];
  const agents = Promise.allSettled(
    Array.from({ length: nodes }, (_, at) => {
      const node = `n${at + 1}`;
      return runAgent({
        berth: unless(() => cutOff.has(node), berth),
        pool,
        node,
        address: `127.0.0.${at + 2}`,
        stateDir: join(folder, node),
        allowProcesses: true,
        endTasks: true,
        signal: ending.signal,
        log: () => undefined,
      });
    }),
  );
  const rollout = { order: 'start-first', monitorSeconds: 2 } as const;
  return {
    berth,
    pool,
    cutOff,
    release: (version) => ({
      serviceId: SERVICE,
      replicas: REPLICAS,
      restart: { delaySeconds: 1 },
      update: { ...rollout, failureAction: 'rollback' },
      rollback: rollout,
      template: {
        driver: 'process',
        command: [process.execPath, '--eval', SERVER],
        environment: { VERSION: version, PORT: `${port}` },
        ports: [{ published: port, target: port }],
        healthcheck: { command: [process.execPath, '--eval', CHECK], startPeriodSeconds: 60 },
      },
    }),
    async stop() {
      cutOff.clear();
      ending.abort();
      const outcomes = await agents;
      berth.close();
      rmSync(folder, { recursive: true, force: true });
      for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
    },
  };
}

function unless(isCutOff: () => boolean, berth: Berth): AgentOptions['berth'] {
  const reached = async (): Promise<Berth> => {
    if (isCutOff()) throw new Error('the network is down');
    return berth;
  };
  return {
    pool: async (...words) => (await reached()).pool(...words),
    report: async (...words) => (await reached()).report(...words),
    tasksOf: async (...words) => (await reached()).tasksOf(...words),
    template: async (...words) => (await reached()).template(...words),
  };
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.2');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  return port;
}
