import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, it, type TestContext } from 'vitest';
import { pythonWithBoto3 } from '../support/python.ts';
import { type AgentBed, runs, startAgentBed } from './bed.ts';

let bed: AgentBed;
beforeAll(async () => {
  bed = await startAgentBed();
});
afterAll(() => bed.stop());

describe.concurrent.each([
  { name: 'Python', program: pythonWithBoto3(), words: ['-B', 'examples/python/agent.py'] },
  { name: 'TypeScript', program: process.execPath, words: ['dist/command/agent.js'] },
])('the example agent in $name', ({ name, program, words }) => {
  async function newNode(test: TestContext) {
    const node = await bed.newNode({}, test);
    const start = () => {
      const child = spawn(program, [...words, node.pool, 'n1'], {
        env: { ...process.env, ...bed.env, TMPDIR: node.dir },
      });
      const exited = once(child, 'exit');
      const agent = {
        child,
        output: '',
        async end(signal: NodeJS.Signals = 'SIGTERM') {
          child.kill(signal);
          child.kill('SIGCONT');
          await exited;
        },
      };
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (text) => {
          agent.output += text;
        });
      }
      node.atEnd(() => agent.end());
      return agent;
    };
    return { ...node, start };
  }

  it('leaves no process behind that its killed predecessor has started', async (test) => {
    const node = await newNode(test);
    const first = node.start();
    await node.place('a', `${node.notePid}; exec sleep 600`);
    await node.reaches('a', 'running');
    await first.end('SIGKILL');
    expect(node.pids().map(runs)).toEqual([true]);
    node.start();
    await node.stop('a');
    await node.reaches('a', 'shutdown');
    expect(node.pids().map(runs)).toEqual([false]);
  });

  it('does not run a job again whose reports still wait in the queue', async (test) => {
    const node = await newNode(test);
    const first = node.start();
    await node.until(node.account).toBeDefined();
    const { messages } = node.holdReports();
    const ends = () => messages.filter(({ body }) => body.includes('"complete"'));
    await node.place('job', node.notePid);
    await node.until(ends).toHaveLength(1);
    await first.end();
    await node.until(() => messages.at(-1)?.body).toContain('"down"');
    messages.length = 0;
    node.start();
    await node.until(ends).toHaveLength(1);
    expect(node.pids()).toHaveLength(1);
  });

  it('keeps a task running whose item is damaged, and starts the next one', async (test) => {
    const node = await newNode(test);
    node.start();
    await node.place('a', `${node.notePid}; exec sleep 600`);
    await node.reaches('a', 'running');
    await bed.dynamo.send(
      new UpdateCommand({
        TableName: bed.env.BERTH_TABLE_TASKS,
        Key: { slotKey: `${node.pool}#web#1`, taskId: 'a' },
        UpdateExpression: 'REMOVE desiredState',
      }),
    );
    await node.place('b', `${node.notePid}; exec sleep 600`);
    await node.reaches('b', 'running');
    await node.until(() => node.pids().map(runs)).toEqual([true, true]);
  });

  it('ends with its tasks when its node is removed', async (test) => {
    const node = await newNode(test);
    const { child } = node.start();
    await node.place('a', `${node.notePid}; exec sleep 600`);
    await node.reaches('a', 'running');
    await bed.berth.removeNode(node.pool, 'n1', { force: true });
    await node.until(() => child.exitCode).toBe(0);
    expect(node.pids().map(runs)).toEqual([false]);
  });

  it('does not leave its node down when the previous agent exits after the new one has started', async (test) => {
    const node = await newNode(test);
    const first = node.start();
    await node.until(node.account).toBeDefined();
    first.child.kill('SIGSTOP');
    const second = node.start();
    await node.until(() => second.output).toMatch(/other agent/);
    const { messages, release } = node.holdReports();
    await first.end();
    if (name === 'TypeScript') return node.until(() => second.child.exitCode).toBe(1);
    await node.until(() => messages.at(-1)?.body).toContain('registration');
    await release();
    expect(await node.account()).toMatchObject({ status: 'ready' });
  });
});
