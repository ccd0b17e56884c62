import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { runSlotHistory } from '../models/run-slot-history.ts';
import { plainHistories, type RandomSlotHistory, slotHistories } from '../models/slot-histories.ts';
import { deletions } from '../models/slot-model.ts';
import type { SlotWorld } from '../models/slot-world.ts';
import { RUN_SEED, SLOT_HISTORIES, SLOT_HISTORIES_MS } from '../support/tries.ts';

const options = { timeout: SLOT_HISTORIES_MS };

/** Runs a history in an order that `scheduler` decides. */
function run(history: RandomSlotHistory, scheduler: fc.Scheduler, stream: 'on' | 'off') {
  const turn = (what: string) => scheduler.schedule(Promise.resolve(), what);
  return scheduler.waitFor(runSlotHistory(history, { turn, stream }));
}

/** Histories of this seed meet every kind of event often enough. Those of a run's own seed must only break no rule. */
const KNOWN_SEED = 20_270_301;

/** Runs `count` histories, half of them of the known seed, and returns how many of those have met what. */
async function checkHistories(count: number, stream: 'on' | 'off'): Promise<ReadonlyMap<string, number>> {
  const met = new Map<string, number>();
  for (const seed of [KNOWN_SEED, RUN_SEED]) {
    await fc.assert(
      fc.asyncProperty(slotHistories, fc.scheduler(), async (history, scheduler) => {
        const ran = await run(history, scheduler, stream);
        expect(ran.problems).toEqual([]);
        if (seed === KNOWN_SEED) for (const what of Object.keys(ran.met)) met.set(what, (met.get(what) ?? 0) + 1);
      }),
      { numRuns: Math.ceil(count / 2), seed },
    );
  }
  return met;
}

it(
  'the reaper deletes exactly what the retention rules say, despite crashes, errors and conflicts',
  options,
  async () => {
    const met = await checkHistories(SLOT_HISTORIES, 'on');
    const rare = (whats: readonly string[], every: number) =>
      whats.filter((what) => (met.get(what) ?? 0) < SLOT_HISTORIES / 2 / every);
    expect(rare(['history', 'removable', 'mark', 'killed', 'error', 'page failed', 'page killed'], 20)).toEqual([]);
    expect(rare(['orphaned', 'conflict'], 100)).toEqual([]);
  },
);

it('one sweep deletes everything that was missed while the stream was disabled', options, async () => {
  const met = await checkHistories(SLOT_HISTORIES / 2, 'off');
  const whats = ['history', 'removable', 'mark', 'page failed', 'page killed'];
  expect(whats.filter((what) => (met.get(what) ?? 0) < SLOT_HISTORIES / 4 / 20)).toEqual([]);
});

it(
  'a sweep and the stream both leave the same newest tasks in each slot, if no service is removed',
  options,
  async () => {
    await fc.assert(
      fc.asyncProperty(plainHistories, fc.scheduler(), fc.scheduler(), async (history, one, other) => {
        const streamed = await run(history, one, 'on');
        const swept = await run(history, other, 'off');
        expect([...streamed.problems, ...swept.problems]).toEqual([]);
        expect(left(streamed.world)).toEqual(left(swept.world));
        expect(left(streamed.world)).toEqual(expected(streamed.world));
      }),
      { numRuns: SLOT_HISTORIES / 4 },
    );
  },
);

function left(world: SlotWorld): string[] {
  const tasks = world.slotKeys.flatMap((slotKey) => world.slot(slotKey));
  return tasks
    .map(({ slotKey, taskId, state, desiredState }) => `${slotKey} ${taskId} ${state} ${desiredState}`)
    .sort();
}

/** The tasks that the rules leave if everything that ever ended is decided on at once, at the end. */
function expected(world: SlotWorld): string[] {
  return world.slotKeys
    .flatMap((slotKey) => {
      const last = new Map(world.tasksSince(slotKey, 0).flatMap((tasks) => tasks.map((task) => [task.taskId, task])));
      const all = [...last.values()];
      const gone = deletions(all, world.setting(slotKey));
      return all.filter(({ taskId }) => !gone.has(taskId));
    })
    .map(({ slotKey, taskId, state, desiredState }) => `${slotKey} ${taskId} ${state} ${desiredState}`)
    .sort();
}
