import { describe, expect, it } from 'vitest';
import { NOW, taskOf } from '../../test/support/builders.ts';
import type { EpochMs } from '../time.ts';
import type { Task } from './task.ts';
import { needsCleanupWithNode, orphanedTask } from './task-report.ts';

const LATER = (NOW + 1000) as EpochMs;
const replicated = (state: Partial<Task>) => taskOf('t1', {}, state);
const onEveryNode = (state: Partial<Task>) => taskOf('t1', { slot: undefined }, state);
const attached = (state: Partial<Task>) => ({ ...onEveryNode(state), serviceId: '', slotKey: 'prod@n1' }) as Task;
const ENDED = { state: 'failed', released: true } as const;

describe('needsCleanupWithNode', () => {
  it.each([
    ['runs', true, replicated({ state: 'running', released: false })],
    ['runs and was stopped', true, replicated({ state: 'running', released: true, desiredState: 'shutdown' })],
    ['has ended and still holds resources', true, replicated({ state: 'failed', released: false })],
    ['has ended', false, replicated(ENDED)],
    ['has ended and belongs to a global service', true, onEveryNode(ENDED)],
    [
      'has ended, belongs to a global service and is to be removed',
      false,
      onEveryNode({ ...ENDED, desiredState: 'remove' }),
    ],
    ['has ended and belongs to no service', false, attached(ENDED)],
    ['has ended, in a slot with a malformed key', false, { ...replicated(ENDED), slotKey: 'web' } as Task],
  ])('for a task that %s is %s', (_what, expected, task) => {
    expect(needsCleanupWithNode(task)).toBe(expected);
  });
});

describe('orphanedTask', () => {
  it('ends a task that runs, releases it, and leaves its desired state to its owner', () => {
    expect(orphanedTask(replicated({}), LATER, 'n1 was removed')).toMatchObject({
      state: 'orphaned',
      released: true,
      desiredState: 'running',
      message: 'n1 was removed',
      version: 4,
    });
  });

  it('keeps the state of a task that has ended, and releases it', () => {
    const task = replicated({ state: 'failed', released: false });
    expect(orphanedTask(task, LATER, 'n1 was removed')).toEqual({ ...task, released: true, version: 4 });
  });

  it('has a task of a global service removed, because its slot goes with the node', () => {
    const removed = { desiredState: 'remove', desiredAt: LATER };
    expect(orphanedTask(onEveryNode({}), LATER, '')).toMatchObject({ state: 'orphaned', ...removed });
    expect(orphanedTask(onEveryNode(ENDED), LATER, '')).toMatchObject({ state: 'failed', ...removed });
  });

  it('does not change when a task was marked for removal', () => {
    expect(orphanedTask(onEveryNode({ desiredState: 'remove' }), LATER, '').desiredAt).toBe(NOW - 2000);
  });

  it('leaves a task of no service to whoever attached it', () => {
    expect(orphanedTask(attached({}), LATER, '')).toMatchObject({ state: 'orphaned', desiredState: 'running' });
  });
});
