import { progressText } from '../lib/cli/service/service-waiting.ts';
import type { ServiceCondition, ServiceStatus } from '../lib/client/index.ts';
import { pause } from '../lib/client/pause.ts';
import { type Engine, startEngine } from '../local/engine.ts';
import { untilStopped } from './engine-signal.ts';
import { type Answer, askAll, underRequests } from './services/requests.ts';
import { REPLICAS, SERVICE, startWebPool, type WebPool } from './services/web-pool.ts';

/** `npm run demo -- --services`: the scheduler and the agents keep a web server running, whatever happens to it. */

/** One node is lost, and start-first needs one to spare. */
const NODES = REPLICAS + 2;
const STEP_MS = 180_000;
const HEARTBEAT_SECONDS = 10;

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** Answers the exit status. Throws if a step does not come about. */
export async function servicesDemo(stopped: AbortSignal): Promise<number> {
  if (process.platform !== 'linux') {
    process.stderr.write('--services runs processes as tasks, which needs Linux\n');
    return 2;
  }
  print(`Berth starts on this machine, with the scheduler and ${NODES} agents`);
  const engine = await startEngine({ scheduler: true });
  try {
    const settings = { heartbeatSeconds: HEARTBEAT_SECONDS, downAfterSeconds: 0 };
    const web = await startWebPool(engine, { pool: 'demo', shards: 1, settings }, NODES);
    await untilStopped(engine, stopped, (signal) => play({ web, engine, signal })).finally(web.stop);
    return 0;
  } finally {
    await engine.stop();
  }
}

interface Run {
  readonly web: WebPool;
  readonly engine: Engine;
  readonly signal: AbortSignal;
}

async function play(run: Run): Promise<void> {
  const { web, engine } = run;
  print(`\n1. A web server is applied, with ${REPLICAS} replicas`);
  await release(run, 'v1', 'running');
  await served(run, 'v1');

  print('\n2. Version 2 is rolled out start-first, under steady requests');
  await withoutGap(run, release(run, 'v2', 'running'));
  await served(run, 'v2');

  // This comes before the crash, which would make the young version 2 unfit as the target of a rollback.
  print('\n3. A release that crashes on startup is applied, and rolls back automatically');
  await withoutGap(run, release(run, 'broken', 'rolled-back'));
  const [crashed, lost] = (await served(run, 'v2')) as [Answer, Answer];

  print(`\n4. The process of ${crashed.slot} crashes: kill -9 ${crashed.pid}`);
  process.kill(crashed.pid, 'SIGKILL');
  await served(run, 'v2', async ({ pid }) => pid === crashed.pid);

  print(`\n5. Node ${lost.nodeId} loses its network. In this pool it is down after ${HEARTBEAT_SECONDS} s of silence`);
  web.cutOff.add(lost.nodeId);
  await served(run, 'v2', async ({ nodeId }) => {
    if (nodeId !== lost.nodeId) return false;
    // By its schedule the check comes only once a minute.
    await engine.functions.get('TaskReporter')?.invoke({ kind: 'HeartbeatCheck' });
    return true;
  });
  print('\nTo try it with a file of your own: berth up --dev, and berth apply -f compose.yaml --pool dev');
}

async function release({ web, signal }: Run, version: string, expected: ServiceCondition): Promise<void> {
  const onProgress = (status: ServiceStatus): void => print(`    ${progressText(status)}`);
  await web.berth.apply(web.pool, [web.release(version)]);
  for (const until = performance.now() + STEP_MS; ; ) {
    const timeoutMs = until - performance.now();
    const [status] = await web.berth.waitForServices(web.pool, [SERVICE], { onProgress, signal, timeoutMs });
    if (status?.condition === expected) return;
    // The first release may come before the agents have registered.
    if (status?.condition !== 'blocked') throw new Error(`version ${version} is ${status?.condition}, not ${expected}`);
  }
}

async function withoutGap({ web }: Run, work: Promise<void>): Promise<void> {
  const { rounds } = await underRequests(web, work);
  const fewest = Math.min(...rounds.map(({ length }) => length));
  print(`    In each of ${rounds.length} rounds of requests, at least ${fewest} servers answered.`);
  if (fewest < REPLICAS) throw new Error(`fewer than ${REPLICAS} servers answered`);
}

/** Waits until every replica answers with `version`, and none of them `isToGo`. */
async function served(
  { web, signal }: Run,
  version: string,
  isToGo: (answer: Answer) => Promise<boolean> = async () => false,
): Promise<Answer[]> {
  for (const until = performance.now() + STEP_MS; performance.now() < until; await pause(500, signal)) {
    const answers = await askAll(web);
    const isOld = (await Promise.all(answers.map(isToGo))).includes(true);
    if (isOld || answers.length !== REPLICAS || answers.some((answer) => answer.version !== version)) continue;
    for (const { slot, nodeId, pid } of answers) print(`    ${slot} on ${nodeId} answers ${version} (pid ${pid})`);
    return answers;
  }
  throw new Error(`${REPLICAS} servers have not answered ${version} within ${STEP_MS / 1_000} s`);
}
