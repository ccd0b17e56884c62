import { CloudWatchLogsClient } from '@aws-sdk/client-cloudwatch-logs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { templateSchema } from '../model/template.ts';
import type { Launch } from './drivers/driver.ts';
import { LogGroup } from './log-group.ts';
import { AGENT, type AgentOptions } from './options.ts';

const task = { pool: 'prod', serviceId: 'web', slot: 3, slotKey: 'prod#web#3', taskId: 't1', nodeId: 'n1' };
const launchOf = (more: object = {}) =>
  ({ name: 'c', task, template: templateSchema.parse({ image: 'i', ...more }) }) as Launch;

function groupThat(answer: () => Promise<unknown>) {
  const send = vi.spyOn(CloudWatchLogsClient.prototype, 'send').mockImplementation(answer);
  const warn = vi.fn();
  const group = new LogGroup('tasks', { logs: { region: 'eu-central-1' }, warn } as unknown as AgentOptions);
  onTestFinished(() => group.close());
  return { group, send, warn };
}
const failing = (name: string) => () => Promise.reject(Object.assign(new Error(name), { name }));

it.each([async () => ({}), failing('ResourceAlreadyExistsException'), failing('ThrottlingException')])(
  'a container logs to its own stream without blocking (%#)',
  async (answer) => {
    const { template } = await groupThat(answer).group.withLogging(launchOf());
    const place = { 'awslogs-group': 'tasks', 'awslogs-stream': 'prod/web/3/t1/n1', 'awslogs-region': 'eu-central-1' };
    expect(template.logging).toMatchObject({ driver: 'awslogs', options: { ...place, mode: 'non-blocking' } });
  },
);

it.each([{ logging: { options: { 'max-size': '1m' } } }, { driver: 'process' }])(
  'a task with the template %j gets no CloudWatch logging from the agent',
  async (more) => {
    const { group, send } = groupThat(async () => ({}));
    expect(await group.withLogging(launchOf(more))).toEqual(launchOf(more));
    expect(send).not.toHaveBeenCalled();
  },
);

it.each([failing('ResourceNotFoundException'), () => new Promise(() => undefined)])(
  'without CloudWatch a container logs to the node, and the next ones do not wait for it (%#)',
  async (answer) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const { group, send, warn } = groupThat(answer);
    const first = group.withLogging(launchOf());
    await expect.poll(() => send.mock.calls.length).toBe(1);
    await vi.advanceTimersByTimeAsync(AGENT.logStreamMs);
    expect([await first, await group.withLogging(launchOf())]).toEqual([launchOf(), launchOf()]);
    expect(send).toHaveBeenCalledTimes(1);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('prod#web#3 stay on this node'));
    send.mockImplementation(async () => ({}));
    await vi.advanceTimersByTimeAsync(AGENT.logStreamBackoffMs);
    expect((await group.withLogging(launchOf())).template.logging?.driver).toBe('awslogs');
  },
);
