import { setTimeout as sleep } from 'node:timers/promises';
import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { sqsClient } from '../../lib/client/connection.ts';
import { type Berth, connect } from '../../lib/client/index.ts';
import { driverLabel } from '../../lib/model/template.ts';
import { isoTime, systemClock } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { admitClients } from '../../local/standing-cluster.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';

/** An engine with the troubles that somebody on call asks about. Its tasks are only reported as running. */

export const POOL = 'prod';
/** The agent's message of the failed task. */
export const MARKUP = 'exit status 1: <img src=x onerror="document.title=1"> <b>no mail server</b>';
export const LAST_LINES =
  'connecting to ***\n<img src=x onerror="document.title=2">\n\u001b[2JError: connection refused';
export const SECRET = 'password=correct-horse';
export const BAD_NODE = 'node-12';

export interface Troubles {
  readonly engine: Engine;
  readonly eks: SimulatedEks;
  readonly berth: Berth;
  /** Places a task of a user's worker, and reports that it runs. */
  run(serviceId: string, slot: number, nodeId: string): Promise<void>;
  stop(): Promise<void>;
}

export async function stageTroubles(message: string = MARKUP): Promise<Troubles> {
  const eks = await startCluster();
  const engine = await startEngine({ scheduler: true, eks: eks.endpoints, maxConcurrency: 1 });
  const berth = connect({ env: engine.env });
  const taskOf = (serviceId: string, slot: number, nodeId: string) => ({
    ...{ taskId: `${serviceId}-${slot}`, serviceId, slot, nodeId },
  });
  const run: Troubles['run'] = async (serviceId, slot, nodeId) => {
    const task = taskOf(serviceId, slot, nodeId);
    const ports = serviceId === 'proxy' ? [{ ip: '0.0.0.0', value: 443 }] : [];
    const placement = { ...task, ports, resources: { cpu: 500, memory: 1024 }, payload: SECRET };
    await berth.submit({ planId: task.taskId, pool: POOL, placements: [placement] });
    await berth.reportTask({ ...task, pool: POOL }, { state: 'running' });
  };
  const stop = async (): Promise<void> => {
    berth.close();
    await engine.stop();
    await eks.close();
  };
  try {
    await Promise.all([drainGames(engine, eks), quarantine(engine), runServices(berth)]);
    await run('proxy', 1, BAD_NODE);
    await run('mailer', 1, 'node-3');
    await berth.reportTask(
      { ...taskOf('mailer', 1, 'node-3'), pool: POOL },
      { state: 'failed', exitCode: 1, message, lastLines: LAST_LINES },
    );
    await rejectCheckout(berth);
    await until(async () => (await berth.serviceDetails(POOL, 'mailer')).states.failed === 1);
  } catch (error) {
    await stop();
    throw error;
  }
  return { engine, eks, berth, run, stop };
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  for (let tries = 0; !(await holds()); tries++) {
    if (tries === 300) throw new Error(`the scene never came to ${holds}`);
    await sleep(300);
  }
}

/** Twelve nodes in three zones with three services, and one service for which no node has a GPU. */
async function runServices(berth: Berth): Promise<void> {
  await berth.registerPool({ pool: POOL, shards: 1, settings: { tracker: { threshold: 5 } } });
  await berth.registerNodes(
    Array.from({ length: 12 }, (_, at) => ({
      ...{ pool: POOL, nodeId: `node-${at + 1}`, capacity: { cpu: 8000, memory: 16_384 } },
      labels: { zone: `eu-central-1${'abc'[Math.floor(at / 4)]}`, [driverLabel('container')]: 'true' },
    })),
  );
  const service = (serviceId: string, replicas: number, reservations: Record<string, number>) => ({
    ...{ serviceId, replicas, template: { image: `${serviceId}:1`, reservations } },
  });
  await berth.apply(POOL, [
    service('api', 8, { cpu: 2000, memory: 3072 }),
    service('search', 3, { cpu: 1500, memory: 6144 }),
    service('trainer', 1, { cpu: 1000, gpu: 1 }),
    service('web', 15, { cpu: 1000, memory: 1024 }),
  ]);
  await until(async () => {
    const { tasks } = await berth.listTasks(POOL);
    const waiting = tasks.filter(({ state }) => state !== 'running');
    for (const { slot, ...task } of waiting) {
      const { pool, taskId, serviceId, nodeId } = task;
      await berth.reportTask(
        { pool, taskId, serviceId, nodeId, slot: Number(slot.split('#')[1]) },
        { state: 'running' },
      );
    }
    return tasks.length === 26 && waiting.length === 0;
  });
}

/** A worker asks for the proxy's port until the node is ineligible. */
async function rejectCheckout(berth: Berth): Promise<void> {
  for (let at = 1; at <= 5; at++) {
    const { index } = await berth.snapshot(POOL);
    const task = { taskId: `checkout-${at}`, serviceId: 'checkout', slot: 1, nodeId: BAD_NODE };
    const placements = [{ ...task, ports: [{ ip: '0.0.0.0', value: 443 }] }];
    await berth.submit({ planId: `checkout-${at}`, pool: POOL, snapshotIndex: index, placements });
  }
}

async function quarantine({ env }: Engine): Promise<void> {
  const sqs = sqsClient(env);
  const message = { MessageBody: `{"planId": ${SECRET}`, MessageGroupId: POOL, MessageDeduplicationId: 'typo' };
  await sqs.send(new SendMessageCommand({ QueueUrl: env.BERTH_QUEUE_PLANS, ...message }));
  sqs.destroy();
}

export async function startCluster(
  nodegroup = 'gameserver',
  fleets = [{ name: 'game', replicas: 6, scheduling: 'Distributed' } as const],
): Promise<SimulatedEks> {
  let ago = 600_000;
  const eks = await startSimulatedEks({
    clock: () => (systemClock() - ago) as ReturnType<typeof systemClock>,
    clusters: [
      {
        ...{ name: 'local', region: 'us-east-1', access: { secretOf: (id) => (id === 'local' ? 'local' : undefined) } },
        nodegroups: [{ name: nodegroup, max: 40, desired: 3, zones: ['us-east-1a'] }],
        fleets,
      },
    ],
  });
  admitClients(eks);
  for (; ago > 0; ago -= 30_000) eks.settle();
  return eks;
}

/** Every server has players, so the group cannot shrink to its target. */
async function drainGames(engine: Engine, eks: SimulatedEks): Promise<void> {
  for (const { metadata } of eks.fleets.servers('game')) eks.fleets.allocateServer(metadata.name, metadata.namespace);
  // It begins every day, but never within the next hours.
  const cron = `0 ${(new Date().getUTCHours() + 8) % 24} * * *`;
  eks.cluster().store.create('gameservernodes', {
    ...{ apiVersion: 'stable.agones.dev/v1alpha1', kind: 'GameServerNode', metadata: { name: 'game' } },
    spec: {
      ...{ replicas: 2, provider: 'eks', config: { nodegroup: 'gameserver' } },
      schedules: [{ name: 'evening', timezone: 'UTC', cron, durationMinutes: 420, replicas: 12 }],
    },
  });
  const tick = { apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime: isoTime(systemClock()) };
  await engine.functions.get('NodeScaler')?.invoke(tick);
}
