import { expect, it } from 'vitest';
import { payloadText, templateSchema } from '../model/template.ts';
import { STAYED_UP_SECONDS } from '../settings/scheduler.ts';
import { MESSAGE_LENGTH } from '../task-reporter/report.ts';
import { newestFirst, reportOf } from './decide.ts';
import { findDeletableRecords, findRemovableContainers } from './leftovers.ts';
import type { TaskRecord } from './record.ts';
import { findVolumeHolders, type Takeover, takeoverFor } from './takeover.ts';

const template = templateSchema.parse({ image: 'db' });
const checked = templateSchema.parse({ image: 'db', healthcheck: { command: ['true'] } });

type Try = { readonly payload?: object; readonly task?: object } & {
  readonly [K in Exclude<keyof TaskRecord, 'task'>]?: unknown;
};

/** A task that has failed after a second. All but the first are restarts of the first. */
function recordOf({ payload, task, ...rest }: Try, at: number): TaskRecord {
  const own = { template: 'a'.repeat(32), sequence: at, failures: 0, delaySeconds: 0 };
  const text = payloadText({ ...own, ...(at > 0 && { restartOf: 'id0' }), ...payload });
  const ids = { serviceId: 'db', slotKey: 'db#1', taskId: `id${at}` };
  return {
    ...{ name: `t${at}`, template, wanted: 'gone', imageVolumes: ['/data'] },
    ...{ handle: 'h', startedAt: at, sightedAt: 1_000, end: { state: 'failed', message: 'exit' }, endedAt: 1_000 + at },
    task: { ...ids, createdAt: at, desiredState: 'running', payload: text, ...task },
    ...rest,
  } as TaskRecord;
}

const KEPT = { volumesFrom: 'an earlier one' };
const STOPPING = { end: undefined, wanted: 'stop' };
const REJECTED = { ...KEPT, handle: undefined, end: { state: 'rejected' }, isRemoved: true };
const FOREIGN = { task: { payload: 'of a worker' } };
const updateTo = (letter: string): Try => ({ payload: { template: letter.repeat(32), restartOf: undefined } });

it.each<[string, Try[], Try, Takeover | undefined]>([
  ['takes the volumes of one that has crashed', [{}], {}, { from: 't0' }],
  ['takes those of one that it waits for', [STOPPING], { task: { desiredState: 'ready' } }, { from: 't0' }],
  ['takes those of one that Berth has given up', [{ end: undefined }], {}, { from: 't0' }],
  ['takes those of one that keeps failing on them', [{}, KEPT, { ...KEPT, template: checked }], {}, { from: 't2' }],
  ['takes them past rejected tasks', [{}, REJECTED, REJECTED], {}, { from: 't0' }],
  ['takes them past a failed update', [{}, updateTo('b')], {}, { from: 't0' }],
  ['cannot get those of one that runs beside it', [STOPPING], {}, {}],
  ['cannot get those of a removed container', [{ isRemoved: true }], {}, {}],
  ['cannot get those of a task that the agent has forgotten', [{ task: { slotKey: 'db#2' } }], {}, {}],
  ['wants none of one that was never healthy', [{ template: checked }], {}, undefined],
  ['wants none if it is no restart', [{}], { payload: { restartOf: undefined } }, undefined],
  ["wants none if it has a worker's own payload", [{}], FOREIGN, undefined],
  ["takes none from a task with a worker's own payload", [{}, FOREIGN], {}, { from: 't0' }],
])('a task %s', (_what, before, next, takeover) => {
  const own = recordOf(next, before.length);
  expect(takeoverFor(own, newestFirst([...before.map(recordOf), own]))).toEqual(takeover);
});

const namesOf = (records: TaskRecord[]): string[] => records.map(({ name }) => name);

it.each<[Try, string[]]>([
  [{}, ['t1']],
  [{ imageVolumes: [] }, ['t1', 't0']],
  [{ imageVolumes: undefined }, ['t1', 't0']],
  [{ isRemoved: true }, ['t1', 't0']],
])('six rejected tasks do not push out a record that has volumes: %j', (first, deleted) => {
  expect(namesOf(findDeletableRecords([first, ...Array<Try>(6).fill(REJECTED)].map(recordOf)))).toEqual(deleted);
});

it.each<[Try, string[]]>([
  [{ endedAt: 2_000 }, []],
  [{ endedAt: 0 }, ['t0']],
  [{ endedAt: 2_000, task: { desiredState: 'remove' } }, ['t0']],
])('the container that has outlived two failed updates stays for its restart: %j', (first, removed) => {
  const elsewhere = { end: undefined, task: { slotKey: 'db#2' }, ...updateTo('c') };
  const records = [first, updateTo('b'), updateTo('c'), elsewhere].map(recordOf);
  expect(namesOf(findRemovableContainers(records, 2_000))).toEqual(removed);
});

it('each slot has its volumes in the task that ended last, or in the newer of two that ended together', () => {
  const inSlot = (slot: number, ...ends: number[]) =>
    ends.map((endedAt) => ({ endedAt, task: { slotKey: `db#${slot}` } }));
  const records = [...inSlot(1, 3_000, 2_000), ...inSlot(2, 1_000, 1_500), ...inSlot(3, 1_000, 1_000)].map(recordOf);
  expect(namesOf(findVolumeHolders(newestFirst(records)))).toEqual(['t5', 't3', 't0']);
});

it('the record of a task that still runs stays, although Berth has given the task up', () => {
  const records = [{ end: undefined }, ...Array<Try>(6).fill(REJECTED)].map(recordOf);
  expect(namesOf(findDeletableRecords(records))).toEqual(['t1']);
});

const CURE = expect.stringMatching(
  /^exit; .*`berth service restart db` starts it from its image, and gives up the data/,
);
const LOST = expect.stringMatching(/; it had to start without the unnamed volumes/);

it.each<[string, Try, unknown]>([
  ['names the cure if it fails on kept files', KEPT, CURE],
  ['does so if it never became healthy', { ...KEPT, template: checked }, CURE],
  ['does not once it has stayed up', { ...KEPT, sightedAt: 1 + STAYED_UP_SECONDS * 1000 }, 'exit'],
  ['does not after a stop', { ...KEPT, end: { state: 'shutdown', message: 'stopped' } }, 'stopped'],
  ['does not while it runs', { ...KEPT, end: undefined }, 'h'],
  ['does not on files of its own', {}, 'exit'],
  ['says that it runs without the files', { hasLostVolumes: true, end: undefined }, LOST],
  ['still says so after its end', { hasLostVolumes: true }, LOST],
  ['does not if it never started', { hasLostVolumes: true, handle: undefined }, 'exit'],
])("a task's message %s", (_what, fields, message) => {
  expect(reportOf(recordOf(fields, 1))?.message).toEqual(message);
});

it('the long output of a health check leaves room for the cure', () => {
  const message = reportOf(recordOf({ ...KEPT, end: { state: 'failed', message: 'x'.repeat(999) } }, 1))?.message;
  expect(message).toHaveLength(MESSAGE_LENGTH);
  expect(message).toMatch(/unnamed volumes$/);
});
