import { ulid } from 'ulid';
import {
  EXERCISE_REJECTIONS,
  EXERCISE_POOL as pool,
  SCHEDULED_SERVICE,
  SELF_PLACED_SERVICE,
} from '../../model/exercise-pool.ts';
import type { PlanInput } from '../../model/plan.ts';
import type { PlanResult } from '../../model/result.ts';
import { NO_SERVICE } from '../../model/task.ts';
import type { SchedulerRecord } from '../../scheduler/state/record.ts';
import { QUEUES } from '../../settings/settings.ts';
import type { TaskVerdict } from '../retention/task-history.ts';
import type { ScheduledServiceInput } from '../services/spec.ts';
import { reading } from '../stored/definitions.ts';
import { type ExerciseRun, StepError } from './exercise-run.ts';
import type { MappedJob, MappingName } from './mappings.ts';

/** The steps of the exercise. Each builds on those before it, and is the first to depend on its mappings. */

export interface Step {
  readonly name: string;
  /** It is skipped unless all of these are deployed. */
  readonly needs: readonly MappedJob[];
  readonly mappings: readonly MappingName[];
  /** Returns what it has shown. */
  run(run: ExerciseRun): Promise<string>;
}

export const NODE_CPU = 100;

type Orders = Pick<PlanInput, 'placements' | 'stops'>;

async function submit(run: ExerciseRun, orders: Orders, expected: PlanResult['status']): Promise<PlanResult> {
  const planId = ulid();
  // A plan that nobody waits for any more must not take effect.
  const validForSeconds = Math.min(Math.ceil(run.patience.timeoutMs / 1000), QUEUES.planRetentionSeconds);
  await run.berth.push({ planId, pool, validForSeconds, ...orders });
  const result = await run.until(`the result of plan ${planId}`, () => run.berth.result(planId));
  if (result.status === expected) return result;
  const reason = (result.rejectedNodes[0] ?? result.problems[0])?.message;
  throw new StepError('wrong', `plan ${planId} is ${result.status}, not ${expected}${reason ? `: ${reason}` : ''}`);
}

const placedTask = ({ id, nodeId }: ExerciseRun) => ({ taskId: id, serviceId: SELF_PLACED_SERVICE, slot: 1, nodeId });

async function tasksIn({ berth, nodeId }: ExerciseRun, serviceId: string): Promise<TaskVerdict['task'][]> {
  const { tasks } = await berth.taskHistory(pool, `${serviceId}#1`);
  return tasks.map(({ task }) => task).filter((task) => task.nodeId === nodeId);
}

async function sendPlan(run: ExerciseRun): Promise<string> {
  // Nothing but the task reaper can delete a task.
  if (!run.jobs.has('task reaper')) {
    await submit(run, {}, 'applied');
    return 'the plan applier applied an empty plan';
  }
  await submit(run, { placements: [{ ...placedTask(run), resources: { cpu: 1 } }] }, 'applied');
  return 'the plan applier placed a task';
}

async function haveRejected(run: ExerciseRun): Promise<string> {
  const { nodeId } = run;
  const tooLarge = { taskId: 'too-large', serviceId: NO_SERVICE, nodeId, resources: { cpu: NODE_CPU + 1 } };
  for (let rejections = 1; rejections <= EXERCISE_REJECTIONS; rejections++) {
    const { ineligibleNodes } = await submit(run, { placements: [tooLarge] }, 'rejected');
    if (ineligibleNodes.length > 0) return `the node became ineligible after ${rejections} rejected plans`;
  }
  throw new StepError('wrong', `the node is still eligible after ${EXERCISE_REJECTIONS} rejected plans`);
}

async function reportEnd(run: ExerciseRun): Promise<string> {
  await run.berth.reportTask({ pool, ...placedTask(run) }, { state: 'complete' });
  await run.until('the task reporter to end the task', async () =>
    (await tasksIn(run, SELF_PLACED_SERVICE)).some(({ state, released }) => state === 'complete' && released),
  );
  return 'the task reporter ended the task and released its resources';
}

async function haveReaped(run: ExerciseRun): Promise<string> {
  await submit(run, { stops: [{ ...placedTask(run), desiredState: 'remove' }] }, 'applied');
  // Without reports, a task ends only with its node.
  if (!run.jobs.has('task reporter')) await run.berth.removeNode(pool, run.nodeId, { force: true });
  await run.until(
    'the task reaper to delete the task',
    async () => (await tasksIn(run, SELF_PLACED_SERVICE)).length === 0,
  );
  return 'the task reaper deleted the task';
}

async function haveSwept(run: ExerciseRun): Promise<string> {
  const sweepId = await run.berth.removeService(pool, SELF_PLACED_SERVICE);
  await run.until(`the end of sweep ${sweepId}`, async () => (await run.berth.sweepRecord(sweepId))?.finishedAt);
  return 'the task sweeper removed the service of the task';
}

/** No agent reads the tasks of this node, so the command never runs. */
function serviceOf(version: string): ScheduledServiceInput {
  return { serviceId: SCHEDULED_SERVICE, template: { driver: 'process', command: ['true', version] } };
}

/** What the scheduler has stored about the service, once it has seen the present definition. */
async function recordOf({ connection }: ExerciseRun): Promise<SchedulerRecord | undefined> {
  const { definition, record } = await reading(connection, (items) =>
    items.readService({ pool, serviceId: SCHEDULED_SERVICE }),
  );
  return record?.seen?.version === definition?.version ? record : undefined;
}

/** Milliseconds for the evaluation of the pool that follows when a service is blocked. Nothing stored shows its end. */
const SETTLE_MS = 3_000;

/** The node is still ineligible, so that the next step depends on a change of the node alone. */
async function applyService(run: ExerciseRun): Promise<string> {
  await run.berth.apply(pool, [serviceOf('1')]);
  await run.until('the scheduler to evaluate the service', async () => (await recordOf(run))?.needs[0]);
  // That evaluation would find the node eligible, and hide a stream of nodes that does not work.
  await run.connection.sleep(SETTLE_MS, run.patience.signal);
  return 'the scheduler evaluated a new service';
}

async function havePlaced(run: ExerciseRun): Promise<string> {
  await run.berth.setEligibility(pool, run.nodeId, 'eligible');
  await run.until('the scheduler to place a task', async () => (await tasksIn(run, SCHEDULED_SERVICE)).length > 0);
  return 'the scheduler placed a task when the node became eligible';
}

async function haveReplaced(run: ExerciseRun): Promise<string> {
  const { taskId = '' } = (await tasksIn(run, SCHEDULED_SERVICE))[0] ?? {};
  await run.berth.reportTask(
    { pool, nodeId: run.nodeId, serviceId: SCHEDULED_SERVICE, slot: 1, taskId },
    { state: 'complete' },
  );
  await run.until('the scheduler to replace the task', async () =>
    (await tasksIn(run, SCHEDULED_SERVICE)).some((task) => task.taskId !== taskId),
  );
  return 'the scheduler replaced the task after it ended';
}

/** Longer than the evaluations that the update causes at once, so that only a timer notices the deadline. */
const DEADLINE_SECONDS = 5;

async function missDeadline(run: ExerciseRun): Promise<string> {
  await run.berth.apply(pool, [{ ...serviceOf('2'), progressDeadlineSeconds: DEADLINE_SECONDS }]);
  await run.until('a timer of the scheduler', async () => (await recordOf(run))?.rollout?.state === 'paused');
  return `a timer paused an update whose task did not start within ${DEADLINE_SECONDS} seconds`;
}

export const STEPS: readonly Step[] = [
  { name: 'plan', needs: [], mappings: ['plans'], run: sendPlan },
  { name: 'rejection', needs: [], mappings: ['plans'], run: haveRejected },
  { name: 'report', needs: ['task reporter', 'task reaper'], mappings: ['reports'], run: reportEnd },
  { name: 'reaper', needs: ['task reaper'], mappings: ['oldTasks'], run: haveReaped },
  { name: 'sweep', needs: ['task reaper'], mappings: ['sweeps'], run: haveSwept },
  { name: 'service', needs: ['scheduler'], mappings: ['definitions', 'evaluations'], run: applyService },
  { name: 'placement', needs: ['scheduler'], mappings: ['nodes'], run: havePlaced },
  { name: 'replacement', needs: ['scheduler'], mappings: ['tasks'], run: haveReplaced },
  { name: 'timer', needs: ['scheduler'], mappings: ['timers'], run: missDeadline },
];
