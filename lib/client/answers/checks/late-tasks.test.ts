import { expect, it } from 'vitest';
import { NOW, taskOf } from '../../../../test/support/builders.ts';
import type { Task } from '../../../model/task.ts';
import { payloadText } from '../../../model/template.ts';
import type { EpochMs } from '../../../time.ts';
import { isStartOverdue } from './late-tasks.ts';

const payload = payloadText({ template: '0'.repeat(32), sequence: 2, failures: 0, delaySeconds: 0 });
const task = (fields: object) => ({ ...taskOf('t1'), state: 'assigned', payload, ...fields }) as Task;
const stopping = (fields: object) =>
  task({ serviceId: 'other', state: 'running', desiredState: 'shutdown', ...fields });
const port = { ports: [{ value: 80 }] };
const gpu = { resources: { gpu: 1 } };

it.each([
  ['waits for nothing', {}, [], true],
  ['the scheduler holds back', { desiredState: 'ready' }, [], false],
  ['a worker holds back, and no agent has accepted', { desiredState: 'ready', payload: undefined }, [], true],
  ['waits for the port of a stopping task', port, [stopping(port)], false],
  ['waits for the GPU of a stopping task', gpu, [stopping(gpu)], false],
  ['may wait for a volume of its own service', { serviceId: 'other' }, [stopping({})], false],
  ['needs nothing of a stopping task', port, [stopping(gpu)], true],
  ['needs the port of a task that has ended', port, [stopping({ ...port, state: 'shutdown' })], true],
  ['has started beside a stopping task, and is not healthy', { ...port, state: 'starting' }, [stopping(port)], true],
])('after twenty minutes, whether a task is late that %s', (_case, fields, neighbours, isLate) => {
  expect(isStartOverdue(task(fields), (NOW + 1_200_000) as EpochMs, neighbours)).toBe(isLate);
});
