import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { STREAM_FILTERS } from '../../infra/constructs/jobs/stream-filters.ts';
import type { ServiceId, TaskId } from '../../lib/ids.ts';
import type { Service } from '../../lib/model/service.ts';
import type { SlotKey } from '../../lib/model/task.ts';
import { DESIRED_STATES, type DesiredState, isAssigned, isTerminal, TASK_STATES } from '../../lib/model/task-states.ts';
import { decideSlot, type SlotService } from '../../lib/task-reaper/retention.ts';
import type { EpochMs } from '../../lib/time.ts';
import { compileFilterPattern } from '../../local/template/filter-pattern.ts';
import { imageOf, type WorldTask } from '../models/slot-world.ts';
import { PROD } from '../support/builders.ts';
import { assertVaried } from '../support/tries.ts';

const filters = STREAM_FILTERS.map((pattern) => compileFilterPattern(JSON.stringify(pattern)));

/** The filters that let a change through. */
function passing(before: WorldTask | undefined, after: WorldTask | undefined) {
  const eventName = before === undefined ? 'INSERT' : after === undefined ? 'REMOVE' : 'MODIFY';
  const images = { ...(before ? { OldImage: imageOf(before) } : {}), ...(after ? { NewImage: imageOf(after) } : {}) };
  const record = { eventName, eventSource: 'aws:dynamodb', dynamodb: { Keys: {}, ...images } };
  return filters.filter((filter) => filter(record));
}

/** True if a change reaches the reaper. */
const passes = (...change: Parameters<typeof passing>) => passing(...change).length > 0;

function task(state: WorldTask['state'], desiredState: DesiredState, other: Partial<WorldTask> = {}): WorldTask {
  return {
    slotKey: 'web#1' as SlotKey,
    taskId: 'it' as TaskId,
    version: 1,
    released: true,
    state,
    desiredState,
    appliedAt: 1 as EpochMs,
    ...other,
  };
}

const PAIRS = TASK_STATES.flatMap((state) => DESIRED_STATES.map((desired) => [state, desired] as const));
const owned = TASK_STATES.filter((state) => isAssigned(state) && !isTerminal(state));

const anyTask = fc
  .record({
    state: fc.constantFrom(...TASK_STATES),
    desiredState: fc.constantFrom(...DESIRED_STATES),
    appliedAt: fc.nat(5),
    jobIteration: fc.nat(1),
  })
  .map(({ state, desiredState, ...other }) => task(state, desiredState, other as Partial<WorldTask>));

const rank = (states: readonly string[], state: string) => states.indexOf(state);

/** True if the update can happen: neither state goes back, and no task ends twice. */
function isLegal(before: WorldTask, after: WorldTask): boolean {
  const forward =
    rank(TASK_STATES, after.state) >= rank(TASK_STATES, before.state) &&
    rank(DESIRED_STATES, after.desiredState) >= rank(DESIRED_STATES, before.desiredState);
  const ends = isTerminal(after.state) && before.state !== after.state;
  return forward && !(isTerminal(before.state) && ends);
}

/**
 * `after`, with the fields that an update of `before` leaves as they are: the time is that of the last change of the state,
 * and the iteration of a job's task is final.
 */
function updated(before: WorldTask, after: WorldTask): WorldTask {
  const { appliedAt } = before.state === after.state ? before : after;
  return { ...after, appliedAt, jobIteration: before.jobIteration };
}

const MODES = ['replicated', 'global', 'replicated-job', 'global-job'] as const;
const anyService: fc.Arbitrary<SlotService> = fc.oneof(
  fc.constantFrom('none' as const, 'unknown' as const),
  fc
    .record({ mode: fc.constantFrom(...MODES), historyLimit: fc.nat(2), jobIteration: fc.nat(1) })
    .map((set): Service => ({ pool: PROD, serviceId: 'web' as ServiceId, restartMaxAttempts: 0, ...set })),
);

/** True if the desired state is one that tasks of the service can have: those of jobs have at least `complete`, others never have it. */
const fits = (service: SlotService, { desiredState }: WorldTask) => {
  if (typeof service === 'string') return desiredState !== 'complete';
  const job = service.mode.endsWith('job');
  return job ? rank(DESIRED_STATES, desiredState) >= 2 : desiredState !== 'complete';
};

/** The tasks of a slot that are to be deleted. */
const deletedOf = (tasks: WorldTask[], service: SlotService) =>
  decideSlot(tasks, service, undefined).verdicts.flatMap((verdict) => ('reap' in verdict ? verdict.task.taskId : []));

const JOB: Service = {
  pool: PROD,
  serviceId: 'web' as ServiceId,
  restartMaxAttempts: 0,
  mode: 'global-job',
  historyLimit: 0,
  jobIteration: 1,
};

/** Two ended tasks of a job, and one of them after it was stopped. */
const ENDED = task('complete', 'complete', { taskId: 't0' as TaskId, appliedAt: 0 as EpochMs, jobIteration: 0 });
const REJECTED = task('rejected', 'complete', { appliedAt: 0 as EpochMs, jobIteration: 0 });
const STOPPED: WorldTask = { ...REJECTED, desiredState: 'shutdown' };

describe('the filters of the stream', () => {
  it("number at most five, which is Lambda's default limit", () => {
    expect(STREAM_FILTERS.length).toBeLessThanOrEqual(5);
  });

  it.each(STREAM_FILTERS.map((_, nth) => nth))('are all needed: some change passes filter %i only', (nth) => {
    const tasks = PAIRS.map(([state, desired]) => task(state, desired));
    const changes = [undefined, ...tasks].flatMap((before) => tasks.map((after) => [before, after] as const));
    const only = changes.filter(([before, after]) => {
      const matching = passing(before, after);
      return matching.length === 1 && matching[0] === filters[nth] && (!before || isLegal(before, after));
    });
    expect(only).not.toEqual([]);
  });

  it('drop the stop of a task that has ended in a job, since the same tasks are to be deleted as before', () => {
    expect(passes(REJECTED, STOPPED)).toBe(false);
    expect(deletedOf([ENDED, REJECTED], JOB)).toEqual(['it']);
    expect(deletedOf([ENDED, STOPPED], JOB)).toEqual(['it']);
  });

  it('pass every update after which a task of the slot is to be deleted', () => {
    let met = 0;
    assertVaried(
      fc.property(fc.array(anyTask, { maxLength: 3 }), anyTask, anyTask, anyService, (made, before, next, service) => {
        const after = updated(before, next);
        const drawn = made.map((one, at) => ({ ...one, taskId: `t${at}` as TaskId }));
        fc.pre(isLegal(before, after) && [...drawn, before, after].every((one) => fits(service, one)));
        // Only a slot that the reaper is done with can last until the update.
        const reaped = deletedOf([...drawn, before], service);
        const others = drawn.filter(({ taskId }) => !reaped.includes(taskId));
        if (reaped.includes(before.taskId)) return;
        expect(deletedOf([...others, before], service)).toEqual([]);
        if (deletedOf([...others, after], service).length === 0) return;
        // A task that starts to run makes the last trace of its slot deletable. The end of that task triggers the reaper.
        const comesToLife = owned.includes(after.state) && !owned.includes(before.state);
        if (comesToLife) return;
        met++;
        expect(passes(before, after)).toBe(true);
      }),
      // A stop that also moved the time of the state would make the other task deletable. No stop does.
      { numRuns: 6_000, examples: [[[ENDED], REJECTED, { ...STOPPED, appliedAt: 1 as EpochMs }, JOB]] },
    );
    expect(met).toBeGreaterThan(50);
  });

  it.each(PAIRS)('pass an imported task in state %s with desired state %s only if it has ended', (state, desired) => {
    const inserted = task(state, desired);
    const never = !isAssigned(state) && (desired === 'shutdown' || desired === 'remove');
    expect(passes(undefined, inserted)).toBe(isTerminal(state) || never);
  });

  it('pass no delete, since only the reaper deletes', () => {
    for (const [state, desired] of PAIRS) expect(passes(task(state, desired), undefined)).toBe(false);
  });

  it('pass no update that changes nothing for the reaper', () => {
    for (const [state, desired] of PAIRS) {
      const one = task(state, desired);
      expect(passes(one, { ...one, version: 2 })).toBe(false);
    }
    for (const state of owned) {
      for (const later of owned) {
        for (const desired of DESIRED_STATES) {
          expect(passes(task(state, 'running'), task(later, desired))).toBe(false);
        }
      }
    }
  });

  it('pass an ended task when a plan stops it, and only then', () => {
    expect(passes(task('failed', 'ready'), task('failed', 'running'))).toBe(false);
    for (const wanted of ['ready', 'running'] as const) {
      for (const dealt of ['complete', 'shutdown'] as const) {
        expect(passes(task('failed', wanted), task('failed', dealt))).toBe(true);
      }
    }
    expect(passes(task('failed', 'complete'), task('failed', 'shutdown'))).toBe(false);
  });
});
