// A job queue to copy: node job-queue.mjs POOL DIRECTORY [PLAN_SECONDS]. Any number of copies can share the directory.
// A job is a file waiting/NUMBER with a shell command. It moves to done/ or failed/, and results/ gets a file for each attempt.
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { connect, InvalidInputError, PlanTimeoutError, RetryError, SnapshotPlanner } from 'berth';

const NEEDS = { cpu: 500, memory: 256 };
const ATTEMPTS = 3;
const PER_PLAN = 250;
const ENDS = ['complete', 'failed', 'rejected', 'shutdown', 'orphaned'];

/** The queue's own store. To share it between machines, put these six calls on your database. */
export function storeIn(directory) {
  const path = (...parts) => [directory, ...parts].join('/');
  for (const folder of ['waiting', 'done', 'failed', 'results']) fs.mkdirSync(path(folder), { recursive: true });
  const unless = (code, action) => {
    try {
      return action();
    } catch (error) {
      if (error.code !== code) throw error;
    }
  };
  const jobIn = (entry) => (entry.isDirectory() || entry.name.startsWith('.') ? [] : entry.name);
  return {
    waiting: () => fs.readdirSync(path('waiting'), { withFileTypes: true }).flatMap(jobIn),
    commandOf: (job) => unless('ENOENT', () => fs.readFileSync(path('waiting', job), 'utf8')),
    addedAt: (job) => fs.statSync(path('waiting', job), { throwIfNoEntry: false })?.ctimeMs,
    finish: (job, folder) => unless('ENOENT', () => fs.renameSync(path('waiting', job), path(folder, job))),
    resultOf(taskId) {
      const stat = fs.statSync(path('results', taskId), { throwIfNoEntry: false });
      return stat && { ...JSON.parse(fs.readFileSync(path('results', taskId), 'utf8')), recordedAt: stat.ctimeMs };
    },
    // The link makes the file appear whole, and the first copy to record a result wins.
    record(taskId, result) {
      const draft = path(`draft-${randomUUID()}`);
      fs.writeFileSync(draft, `${JSON.stringify(result)}\n`, { flush: true });
      unless('EEXIST', () => fs.linkSync(draft, path('results', taskId)));
      fs.unlinkSync(draft);
    },
  };
}

/** Each store has a service of its own, so that it never takes the tasks of another one for its jobs. */
function serviceOf(store) {
  if (!store.resultOf('queue')) store.record('queue', { serviceId: `jobs-${randomUUID().slice(0, 8)}` });
  return store.resultOf('queue').serviceId;
}

/** Records the result of each task that has ended, or whose node is down. */
function recordResults(store, tasks, snapshot) {
  const down = new Set(snapshot.nodes.filter(({ status }) => status === 'down').map(({ nodeId }) => nodeId));
  for (const { taskId, nodeId, state, exitCode, message } of tasks) {
    if (store.resultOf(taskId)) continue;
    if (ENDS.includes(state)) store.record(taskId, { state, exitCode, message, nodeId });
    else if (down.has(nodeId)) store.record(taskId, { state: 'lost', nodeId });
  }
}

/** The waiting jobs, the lowest number first. */
function waitingJobs(store, problems) {
  const jobs = [];
  for (const job of store.waiting()) {
    if (/^(0|[1-9]\d{0,14})$/.test(job)) jobs.push(job);
    else problems.push(`job ${job} is ignored, so rename it to a number`);
  }
  return jobs.sort((a, b) => a - b);
}

function attemptsOf(job) {
  return Array.from({ length: ATTEMPTS }, (_, at) => `job-${job}-try-${at + 1}`);
}

/** Returns the task id of the job's first attempt without a result. A finished job is moved, and has none. */
function nextAttempt(store, job, problems) {
  let result;
  for (const taskId of attemptsOf(job)) {
    result = store.resultOf(taskId);
    if (!result) return taskId;
    if (result.state === 'complete') break;
  }
  if (store.addedAt(job) > result.recordedAt) problems.push(`job ${job} has run before, so give it a new number`);
  else if (result.state === 'complete') store.finish(job, 'done');
  else {
    store.finish(job, 'failed');
    problems.push(`job ${job} has failed ${ATTEMPTS} times; the last attempt: ${result.message || result.state}`);
  }
  return undefined;
}

/** A retry waits for a busy node that has not failed the job yet, so that one broken node cannot use up its attempts. */
function chooseNode(store, job, fitting, busy) {
  const tried = attemptsOf(job).map((taskId) => store.resultOf(taskId)?.nodeId);
  const isUntried = (nodeId) => !tried.includes(nodeId);
  const untried = fitting.find(isUntried);
  if (untried) return untried;
  return [...busy].some(isUntried) ? undefined : fitting[0];
}

/** Moves the finished jobs, and adds to the planner those that fit. Returns the problems that a person must fix. */
function placeJobs(store, tasks, planner, serviceId) {
  const problems = [];
  const placed = new Set(tasks.map(({ taskId }) => taskId));
  const busy = new Set(tasks.filter(({ taskId }) => !store.resultOf(taskId)).map(({ nodeId }) => nodeId));
  let room = PER_PLAN;
  for (const job of waitingJobs(store, problems)) {
    const taskId = nextAttempt(store, job, problems);
    if (!taskId || placed.has(taskId) || room === 0) continue;
    const payload = store.commandOf(job);
    if (!payload) continue;
    // With the default desiredState, Berth keeps the ended task until this queue stops it.
    const task = { taskId, serviceId, slot: Number(job), resources: NEEDS, payload, ifNew: true };
    try {
      const fitting = planner.nodesFor(task).map(({ nodeId }) => nodeId);
      const nodeId = chooseNode(store, job, fitting, busy);
      if (nodeId) {
        planner.place({ ...task, nodeId });
        busy.add(nodeId);
        room -= 1;
      }
      // A job that fits nowhere holds up the later ones, so that it cannot starve.
      if (fitting.length === 0) room = 0;
      if (busy.size === 0) {
        const reason = planner.refusalsOf(task)[0]?.message ?? 'no nodes';
        problems.push(`job ${job} waits for room: ${reason}`);
      }
    } catch (error) {
      if (!(error instanceof InvalidInputError)) throw error;
      store.record(taskId, { state: 'invalid', message: error.message });
    }
  }
  return problems;
}

/** Has the tasks deleted whose results are old enough, and stops those that are lost. */
async function removeOldTasks(berth, { pool, store, planSeconds }, tasks) {
  const stops = [];
  for (const { taskId, serviceId, slot, nodeId, desiredState } of tasks) {
    const result = store.resultOf(taskId);
    if (!result || desiredState === 'remove') continue;
    const stop = { taskId, serviceId, slot, nodeId };
    // ifNew protects a task only while it exists, so it must outlast its plans. The factor allows for clocks that differ.
    const hasOutlastedPlans = Date.now() > result.recordedAt + 2 * planSeconds * 1000;
    if (hasOutlastedPlans) stops.push({ ...stop, desiredState: 'remove' });
    else if (result.state === 'lost' && desiredState === 'running') stops.push(stop);
  }
  if (stops.length > 0) await berth.submit({ planId: randomUUID(), pool, stops: stops.slice(0, 4 * PER_PLAN) });
}

/** A round keeps nothing in memory, so it may be killed at any line. What is rejected or expires is still to do in the next. */
export async function round(berth, queue) {
  const { pool, store, planSeconds, since } = queue;
  const serviceId = serviceOf(store);
  // This is set before the store is read, so every plan for an attempt expires within planSeconds of its result.
  const notAfter = new Date(Date.now() + planSeconds * 1000).toISOString();
  const { tasks } = await berth.tasksByService(pool, serviceId);
  const snapshot = await berth.snapshot(pool, { since });

  recordResults(store, tasks, snapshot);

  const planner = new SnapshotPlanner(snapshot);
  const problems = placeJobs(store, tasks, planner, serviceId);
  const plan = planner.plan({ notAfter });
  const sent = plan.placements.length > 0 && (await berth.submit(plan));

  await removeOldTasks(berth, queue, tasks);
  return { snapshot, sent, problems };
}

async function main(pool, directory, planSeconds = 30) {
  if (!directory || !(planSeconds > 0)) throw new Error('usage: node job-queue.mjs POOL DIRECTORY [PLAN_SECONDS]');
  const berth = connect();
  const queue = { pool, store: storeIn(directory), planSeconds: Number(planSeconds) };
  let told = [];
  while (true) {
    try {
      const { snapshot, sent, problems } = await round(berth, queue);
      queue.since = snapshot;
      for (const problem of problems) {
        if (!told.includes(problem)) console.error(problem);
      }
      told = problems;
      if (sent) console.log(`plan ${sent.planId} ${sent.status}, tasks placed: ${sent.committed.placements}`);
    } catch (error) {
      if (!(error instanceof RetryError || error instanceof PlanTimeoutError)) throw error;
      console.error(`trying again: ${error.message}`);
    }
    await sleep(1000);
  }
}

if (import.meta.url === pathToFileURL(fs.realpathSync(process.argv[1] ?? '.')).href) {
  await main(...process.argv.slice(2));
}
