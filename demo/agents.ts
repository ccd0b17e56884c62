import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type Berth, connect, type Task } from '../lib/client/index.ts';
import { pause } from '../lib/client/pause.ts';
import { built } from '../lib/installation/built.ts';
import { PACKAGE_ROOT } from '../lib/installation/root.ts';
import { type Engine, startEngine } from '../local/engine.ts';
import { untilStopped } from './engine-signal.ts';

/** `npm run demo -- --agents`: a service of three runs as processes on this machine, by the programs of examples/. */

const NODES = ['n1', 'n2'];
const SLOTS = 3;
/** The slot whose process is killed, once more often than it keeps old tasks. */
const VICTIM = 2;
const HISTORY = 1;
/** The command ends by itself, so that nothing stays behind for long if the demo is killed. */
const COMMAND = 'exec sleep 900';
const STEP_MS = 180_000;

export interface AgentsRun {
  readonly engine: Engine;
  readonly pool: string;
  /** Command lines, without the arguments that the examples take. */
  readonly agent: readonly string[];
  readonly worker: readonly string[];
  readonly print: (line: string) => void;
  readonly signal: AbortSignal;
}

/** Runs the demo with the examples in TypeScript. Answers the exit status. */
export async function agentsDemo(stopped: AbortSignal): Promise<number> {
  const print = (line: string) => void process.stdout.write(`${line}\n`);
  const example = (name: string) => [process.execPath, join(built('command'), `${name}.js`)];
  const programs = { agent: example('agent'), worker: example('service-worker') };
  print('Berth starts on this machine');
  const engine = await startEngine();
  try {
    await untilStopped(engine, stopped, (signal) => runAgents({ ...programs, engine, pool: 'demo', print, signal }));
    return 0;
  } finally {
    await engine.stop();
  }
}

/** Starts two agents and a worker, kills tasks, and stops all of them again. Throws if a step does not come about. */
export async function runAgents(run: AgentsRun): Promise<void> {
  const { engine, pool, print } = run;
  const berth = connect({ env: engine.env });
  const failed = new AbortController();
  const children: { readonly child: ChildProcess; readonly closed: Promise<unknown> }[] = [];
  const start = (name: string, [program = '', ...words]: readonly string[], env: Engine['env']) => {
    const child = spawn(program, words, { cwd: PACKAGE_ROOT, env: { ...process.env, ...env } });
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) => print(`    ${name}: ${line}`));
    child.on('error', (error) => failed.abort(error));
    child.on('exit', () => failed.abort(new Error(`${name} exited too early`)));
    children.push({ child, closed: new Promise((resolve) => child.on('close', resolve)) });
  };
  try {
    await berth.registerPool({ pool, shards: 1 });
    await berth.setService({ pool, serviceId: 'web', mode: 'replicated', historyLimit: HISTORY });
    print(`Two agents register their nodes, and a worker places ${SLOTS} tasks of the service web`);
    start('worker', [...run.worker, pool, 'web', String(SLOTS), COMMAND], engine.env);
    for (const node of NODES) start(`agent ${node}`, [...run.agent, pool, node], engine.agentEnv(node));
    await killAndWatch(berth, { ...run, signal: AbortSignal.any([run.signal, failed.signal]) });
    print('The agents stop, along with their processes');
  } finally {
    for (const { child } of children) child.kill();
    await Promise.all(children.map(({ closed }) => closed));
    berth.close();
  }
}

async function killAndWatch(berth: Berth, { pool, print, signal }: AgentsRun): Promise<void> {
  const killed: string[] = [];
  const runs = (task: Task) => task.state === 'running' && !killed.includes(task.taskId);
  /** Waits until every slot runs and no history is beyond the limit. Answers the tasks of the victim's slot. */
  const settled = async () => {
    for (const until = performance.now() + STEP_MS; performance.now() < until; await pause(250, signal)) {
      const { tasks } = await berth.tasksByService(pool, 'web');
      const isReaped = tasks.length === SLOTS + Math.min(killed.length, HISTORY);
      if (isReaped && tasks.filter(runs).length === SLOTS) return tasks.filter(({ slot }) => slot === VICTIM);
    }
    throw new Error(`the service has not settled within ${STEP_MS / 1000} s after ${killed.length} kills`);
  };
  while (killed.length <= HISTORY) {
    const task = (await settled()).find(runs);
    const pid = /^pid (\d+)$/.exec(task?.message ?? '')?.[1];
    if (!task || !pid) throw new Error(`no agent has reported a process for slot ${VICTIM}`);
    print(`${SLOTS} processes run. Now task ${task.taskId} of web#${VICTIM} is killed: kill -9 ${pid}`);
    process.kill(Number(pid), 'SIGKILL');
    killed.push(task.taskId);
  }
  await settled();
  print(`The slot has had ${killed.length + 1} tasks and keeps ${HISTORY} old one. The task reaper has left:`);
  const { tasks } = await berth.taskHistory(pool, `web#${VICTIM}`);
  for (const { task, why } of tasks) print(`    ${task.taskId} ${task.state}: ${why}`);
  if (tasks[0]?.task.taskId !== killed.at(-HISTORY)) throw new Error('the task reaper has kept the wrong task');
}
