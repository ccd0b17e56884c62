import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { runAgent } from '../lib/agent/run-agent.ts';
import { connect } from '../lib/client/index.ts';
import { startEngine } from '../local/engine.ts';
import { docker, IMAGE, startDockerd } from './dockerd.ts';
import { clock, type Measure, median } from './figure.ts';

/**
 * Berth beside Docker's Swarm mode, one after the other on one dockerd. Each time runs from the command until the daemon
 * tells that the last container has started. Neither side has a restart delay or a time to monitor.
 */

const REPLICAS = 20;
const KILLS = 5;
const PARALLELISM = 5;
const COMMAND = ['sh', '-c', 'trap exit TERM; sleep 3600 & wait'];
/** Its value tells the containers of one service and version from all others. */
const LABEL = 'bench';
const STEP_MS = 180_000;
/** Lets one step's last reports and evaluations pass before the next is timed. */
const REST_MS = 3_000;

/** Keeps services running. `mark` is the value of the label of their containers. */
interface Side {
  create(service: string, replicas: number, mark: string): Promise<unknown>;
  /** Called when a container was killed, for a side that does not notice that. */
  replace?(mark: string): Promise<unknown>;
  update(service: string, mark: string): Promise<unknown>;
  remove(service: string): Promise<unknown>;
  stop(): Promise<unknown>;
}

const STEPS = {
  start: `start ${REPLICAS} replicas`,
  replace: 'replace a killed one',
  roll: `roll out a change, ${PARALLELISM} at a time`,
};
type Seconds = Record<keyof typeof STEPS, number>;

export async function swarm(onProgress: (step: string) => void): Promise<Measure[]> {
  const { command, stop } = await startDockerd();
  try {
    const hasSwarm = await docker(
      command,
      'swarm',
      'init',
      '--advertise-addr=127.0.0.1',
      '--listen-addr=127.0.0.1',
    ).then(
      () => true,
      () => false,
    );
    const other = hasSwarm ? 'Swarm' : 'docker run';
    const theirs = await measure(command, hasSwarm ? swarmSide(command) : plainSide(command), (step) =>
      onProgress(`${other}: ${step}`),
    );
    const ours = await measure(command, await berthSide(command), (step) => onProgress(`Berth: ${step}`));
    return (Object.keys(STEPS) as (keyof Seconds)[]).flatMap((step) => [
      clock(`${STEPS[step]}: ${other}`, theirs[step], { unit: 's' }),
      clock(`${STEPS[step]}: Berth`, ours[step], { unit: 's' }),
      clock(`${STEPS[step]}: Berth / ${other}`, ours[step] / theirs[step], { atMost: 1 }),
    ]);
  } finally {
    await stop();
  }
}

async function measure(command: string, side: Side, onProgress: (step: string) => void): Promise<Seconds> {
  const format = `--format={{index .Actor.Attributes "${LABEL}"}} {{.Actor.ID}}`;
  const events = spawn(command, ['events', '--filter=event=start', format], { stdio: ['ignore', 'pipe', 'inherit'] });
  const started: { mark: string; id: string; at: number }[] = [];
  createInterface(events.stdout).on('line', (line) => {
    const [mark = '', id = ''] = line.split(' ');
    started.push({ mark, id, at: performance.now() });
  });
  const marked = (mark: string) => started.filter((one) => one.mark === mark);
  const wait = async (what: string, isDone: () => boolean | Promise<boolean>): Promise<void> => {
    for (const deadline = performance.now() + STEP_MS; !(await isDone()); await sleep(250)) {
      if (performance.now() > deadline) throw new Error(`${what} within ${STEP_MS / 1000} s`);
    }
  };
  /** The seconds from `act` until `count` more containers with this mark have started. */
  const timed = async (mark: string, count: number, act: () => Promise<unknown>): Promise<number> => {
    await sleep(REST_MS);
    const [last, began] = [marked(mark).length + count - 1, performance.now()];
    await act();
    await wait(`${count} containers have not started`, () => marked(mark).length > last);
    return ((marked(mark)[last]?.at ?? Number.NaN) - began) / 1000;
  };
  const remove = async (service: string): Promise<void> => {
    await side.remove(service);
    await wait('the containers have not ended', async () => (await docker(command, 'ps', '--quiet')) === '');
  };
  try {
    onProgress('warming up');
    await timed('warm', 1, () => side.create('warm', 1, 'warm'));
    await remove('warm');
    onProgress(STEPS.start);
    const start = await timed('v1', REPLICAS, () => side.create('web', REPLICAS, 'v1'));
    onProgress(STEPS.replace);
    const replacements: number[] = [];
    for (const { id } of marked('v1').slice(0, KILLS)) {
      replacements.push(await timed('v1', 1, () => docker(command, 'kill', id).then(() => side.replace?.('v1'))));
    }
    onProgress(STEPS.roll);
    const roll = await timed('v2', REPLICAS, () => side.update('web', 'v2'));
    await remove('web');
    return { start, replace: median(replacements), roll };
  } finally {
    events.kill();
    await side.stop();
  }
}

function swarmSide(command: string): Side {
  const service = (verb: string, ...words: string[]) =>
    docker(command, 'service', verb, '--detach', '--no-resolve-image', ...words);
  const policies = ['--restart-delay=0s', '--update-monitor=0s', `--update-parallelism=${PARALLELISM}`];
  return {
    create: (name, replicas, mark) =>
      service(
        'create',
        `--name=${name}`,
        `--replicas=${replicas}`,
        `--container-label=${LABEL}=${mark}`,
        ...policies,
        IMAGE,
        ...COMMAND,
      ),
    update: (name, mark) => service('update', `--container-label-add=${LABEL}=${mark}`, name),
    remove: (name) => docker(command, 'service', 'rm', name),
    stop: () => docker(command, 'swarm', 'leave', '--force'),
  };
}

function plainSide(command: string): Side {
  const run = (mark: string) => docker(command, 'run', '--detach', `--label=${LABEL}=${mark}`, IMAGE, ...COMMAND);
  const running = async () => (await docker(command, 'ps', '--quiet')).split('\n');
  return {
    create: (_name, replicas, mark) => Promise.all(Array.from({ length: replicas }, () => run(mark))),
    replace: run,
    async update(_name, mark) {
      for (const old = await running(); old.length > 0; ) {
        await Promise.all(old.splice(0, PARALLELISM).map((id) => docker(command, 'stop', id).then(() => run(mark))));
      }
    },
    remove: async () => docker(command, 'stop', ...(await running())),
    stop: async () => undefined,
  };
}

async function berthSide(runtime: string): Promise<Side> {
  const pool = 'bench';
  const engine = await startEngine({ scheduler: true });
  const berth = connect({ env: engine.env });
  await berth.registerPool({ pool, shards: 1 });
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-bench-'));
  const ended = new AbortController();
  const options = { berth, pool, node: 'n1', stateDir, runtime, signal: ended.signal, endTasks: true };
  const agent = runAgent({ ...options, log: () => undefined, warn: console.error });
  const create = (serviceId: string, replicas: number, mark: string) =>
    berth.apply(pool, [
      {
        serviceId,
        replicas,
        template: { image: IMAGE, command: COMMAND, labels: { [LABEL]: mark } },
        restart: { delaySeconds: 0 },
        update: { parallelism: PARALLELISM, monitorSeconds: 0 },
      },
    ]);
  return {
    create,
    update: (service, mark) => create(service, REPLICAS, mark),
    remove: (service) => berth.removeService(pool, service),
    async stop() {
      ended.abort();
      await agent;
      berth.close();
      await engine.stop();
      rmSync(stateDir, { recursive: true });
    },
  };
}
