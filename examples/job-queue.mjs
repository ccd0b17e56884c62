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

/** Records results, places waiting jobs and has old tasks deleted. It keeps nothing in memory, so it may be killed at any line. */
export async function round(berth, { pool, store, planSeconds, since }) {
  // Each store has a service of its own, so that it never takes the tasks of another one for its jobs.
  if (!store.resultOf('queue')) store.record('queue', { serviceId: `jobs-${randomUUID().slice(0, 8)}` });
  const { serviceId } = store.resultOf('queue');
  // This is set before the store is read, so every plan for an attempt expires within planSeconds of its result.
  const notAfter = new Date(Date.now() + planSeconds * 1000).toISOString();
  const { tasks } = await berth.tasksByService(pool, serviceId);
  const snapshot = await berth.snapshot(pool, { since });
  const down = new Set(snapshot.nodes.filter(({ status }) => status === 'down').map(({ nodeId }) => nodeId));
  const [stops, problems, busy] = [[], [], new Set()];
  for (const { taskId, slot, nodeId, state, desiredState, exitCode, message } of tasks) {
    const end = ENDS.includes(state) ? { state, exitCode, message } : down.has(nodeId) && { state: 'lost' };
    if (end && !store.resultOf(taskId)) store.record(taskId, { ...end, nodeId });
    const result = store.resultOf(taskId);
    if (!result) busy.add(nodeId);
    // ifNew protects a task only while it exists, so it must outlast those plans. The factor allows for clocks that differ.
    else if (desiredState !== 'remove' && Date.now() > result.recordedAt + 2 * planSeconds * 1000) {
      stops.push({ taskId, serviceId, slot, nodeId, desiredState: 'remove' });
    } else if (result.state === 'lost' && desiredState === 'running') stops.push({ taskId, serviceId, slot, nodeId });
  }

  const placed = new Set(tasks.map(({ taskId }) => taskId));
  const planner = new SnapshotPlanner(snapshot);
  let room = PER_PLAN;
  const [jobs, isNumber] = [store.waiting(), (job) => /^(0|[1-9]\d{0,14})$/.test(job)];
  for (const job of jobs) if (!isNumber(job)) problems.push(`job ${job} is ignored, so rename it to a number`);
  for (const job of jobs.filter(isNumber).sort((a, b) => a - b)) {
    const attempts = Array.from({ length: ATTEMPTS }, (_, at) => `job-${job}-try-${at + 1}`);
    const taskId = attempts.find((id) => [undefined, 'complete'].includes(store.resultOf(id)?.state));
    const result = store.resultOf(taskId ?? attempts.at(-1));
    if (result && store.addedAt(job) > result.recordedAt)
      problems.push(`job ${job} has run before, so give it a new number`);
    else if (!taskId || result?.state === 'complete') store.finish(job, taskId ? 'done' : 'failed');
    const payload = !result && !placed.has(taskId) && room > 0 && store.commandOf(job);
    if (!payload) continue;
    try {
      // With the default desiredState, Berth keeps the ended task until this queue stops it.
      const task = { taskId, serviceId, slot: Number(job), resources: NEEDS, payload, ifNew: true };
      const fitting = planner.nodesFor(task).map(({ nodeId }) => nodeId);
      // A retry waits for a node that has not failed the job yet, so that one broken node cannot use up its attempts.
      const isNew = (nodeId) => attempts.every((id) => store.resultOf(id)?.nodeId !== nodeId);
      const nodeId = fitting.find(isNew) ?? ([...busy].some(isNew) ? undefined : fitting[0]);
      if (nodeId && planner.place({ ...task, nodeId })) busy.add(nodeId);
      if (busy.size === 0)
        problems.push(`job ${job} waits for room: ${planner.refusalsOf(task)[0]?.message ?? 'no nodes'}`);
      // A job that fits nowhere holds up the later ones, so that it cannot starve.
      room = fitting.length > 0 ? room - Number(nodeId !== undefined) : 0;
    } catch (error) {
      if (!(error instanceof InvalidInputError)) throw error;
      store.record(taskId, { state: 'invalid', message: error.message });
    }
  }

  // Whatever is rejected or expires is still to do in the next round.
  const plan = planner.plan({ notAfter });
  const sent = plan.placements.length > 0 && (await berth.submit(plan));
  if (stops.length > 0) await berth.submit({ planId: randomUUID(), pool, stops: stops.slice(0, 4 * PER_PLAN) });
  return { snapshot, sent, problems };
}

if (import.meta.url === pathToFileURL(fs.realpathSync(process.argv[1] ?? '.')).href) {
  const [pool, directory, planSeconds = 30] = process.argv.slice(2);
  if (!directory || !(planSeconds > 0)) throw new Error('usage: node job-queue.mjs POOL DIRECTORY [PLAN_SECONDS]');
  const [berth, queue] = [connect(), { pool, store: storeIn(directory), planSeconds: Number(planSeconds) }];
  for (let told = []; ; await sleep(1000)) {
    try {
      const { snapshot, sent, problems } = await round(berth, queue);
      for (const problem of problems) if (!told.includes(problem)) console.error(problem);
      [queue.since, told] = [snapshot, problems];
      if (sent) console.log(`plan ${sent.planId} ${sent.status}, tasks placed: ${sent.committed.placements}`);
    } catch (error) {
      if (!(error instanceof RetryError || error instanceof PlanTimeoutError)) throw error;
      console.error(`trying again: ${error.message}`);
    }
  }
}
