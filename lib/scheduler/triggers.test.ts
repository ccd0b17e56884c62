import { expect, it } from 'vitest';
import { accountWith, PROD } from '../../test/support/builders.ts';
import type { Task } from '../model/task.ts';
import type { Evaluation } from './ports.ts';
import {
  afterNodeChange,
  afterTaskChange,
  afterUnexpectedEnds,
  mergedEvaluations,
  type TaskImage,
} from './triggers.ts';

const task = (text: string) => {
  const [state, desiredState] = text.split('/');
  return { slotKey: 'prod#web#3', state, desiredState } as TaskImage;
};

it.each([
  ['assigned/running', 'running/running', true],
  ['assigned/running', 'preparing/running', true],
  ['running/running', 'failed/running', true],
  ['running/shutdown', 'shutdown/shutdown', true],
  ['running/running', 'running/shutdown', true],
  ['failed/running', undefined, true],
  ['assigned/running', 'starting/running', false],
  ['assigned/ready', 'assigned/running', false],
  ['failed/shutdown', 'failed/remove', false],
  ['failed/shutdown', undefined, false],
])('a task that goes from %s to %s has its slot evaluated: %s', (before, after, matters) => {
  const evaluation = afterTaskChange(task(before), after === undefined ? undefined : task(after));
  expect(evaluation).toEqual(matters ? { pool: 'prod', serviceId: 'web', slots: ['web#3'] } : undefined);
});

it('the reporter tells only of tasks of the scheduler that nobody has stopped, once for each service', () => {
  const ended = (slot: number, more = {}) =>
    ({ slotKey: `prod#web#${slot}`, state: 'failed', desiredState: 'running', payload: '#berth x', ...more }) as Task;
  const tasks = [ended(1), ended(2), ended(3, { desiredState: 'shutdown' }), ended(4, { payload: 'sleep 1' })];
  expect(afterUnexpectedEnds(tasks)).toEqual([{ pool: 'prod', serviceId: 'web', slots: ['web#1', 'web#2'] }]);
  expect(afterUnexpectedEnds([ended(1, { slotKey: 'berth-doctor#doctor-scheduled#1' })])).toEqual([]);
});

const node = { ...accountWith({ capacity: { cpu: 10 } }), free: { cpu: 5 }, namedBytes: 40 };

it.each([
  [{ status: 'down' }, 'nodes'],
  [{ drain: true }, 'nodes'],
  [{ eligibility: 'ineligible' }, 'nodes'],
  [{ profile: 2 }, 'nodes'],
  [{ incarnation: 'another' }, 'nodes'],
  [{ free: { cpu: 6 } }, 'room'],
  [{ namedBytes: 0 }, 'room'],
  [{ free: { cpu: 4 }, namedBytes: 80 }, undefined],
] as const)('a node that gets %o is named among the %s of its pool', (change, list) => {
  expect(afterNodeChange(PROD, node, { ...node, ...change })).toEqual(list && { pool: 'prod', [list]: ['n1'] });
});

it('room on a draining node says so, also after a merge', () => {
  const draining = { ...node, drain: true };
  const evaluations = [node, draining].flatMap((one) => afterNodeChange(PROD, one, { ...one, namedBytes: 0 }) ?? []);
  expect(mergedEvaluations(evaluations)).toEqual([{ pool: 'prod', room: ['n1'], isDraining: true }]);
});

it('a node that comes or goes is named', () => {
  const named = { pool: 'prod', nodes: ['n1'] };
  expect([afterNodeChange(PROD, undefined, node), afterNodeChange(PROD, node, undefined)]).toEqual([named, named]);
});

it('the evaluations of a group become one that looks everywhere they would', () => {
  const web = { pool: 'prod', serviceId: 'web' };
  const evaluations = [
    { ...web, slots: ['web#1'], due: 7 },
    { pool: 'prod', room: ['n1'] },
    { ...web, slots: ['web#1', 'web#2'], all: true, due: 5 },
    { ...web, pool: 'test' },
    { pool: 'prod', nodes: ['n2'] },
  ] as unknown as Evaluation[];
  expect(mergedEvaluations(evaluations)).toEqual([
    { ...web, slots: ['web#1', 'web#2'], all: true, due: 7 },
    { pool: 'prod', room: ['n1'], nodes: ['n2'] },
    { ...web, pool: 'test' },
  ]);
});
