import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { runAgents } from '../demo/agents.ts';
import { type Berth, connect } from '../lib/client/index.ts';
import { type Engine, startEngine } from '../local/engine.ts';
import { pythonWithBoto3 } from '../test/support/python.ts';
import { TYPESCRIPT_FLAGS } from '../test/support/typescript-flags.ts';

/** The examples that run real processes, and those in other languages, beside the local engine. */

let engine: Engine;
let berth: Berth;
beforeAll(async () => {
  engine = await startEngine({ maxConcurrency: 1 });
  berth = connect({ env: engine.env });
});
afterAll(async () => {
  berth?.close();
  await engine?.stop();
});

const python = pythonWithBoto3();
const inPython = (file: string) => [python, '-B', file];
const inNode = (file: string) => [process.execPath, ...TYPESCRIPT_FLAGS, file];
const run = (program: string, words: readonly string[], env: object) =>
  promisify(execFile)(program, words, { env: { ...process.env, ...engine.env, ...env } });

// These tests mostly wait, each in a pool of its own.
describe.concurrent.each([
  { pool: 'python', agent: inPython('examples/python/agent.py'), worker: inPython('examples/python/worker.py') },
  { pool: 'typescript', agent: inNode('examples/agent.ts'), worker: inNode('examples/service-worker.ts') },
])('the worker and the agent in $pool', (programs) => {
  it('bring up three processes, replace a killed one, leave its history to the reaper, and leave no process', async ({
    signal,
  }) => {
    const lines: string[] = [];
    await runAgents({ ...programs, engine, signal, print: (line) => lines.push(line) }).catch((error) =>
      lines.push(`${error}`),
    );
    const out = lines.join('\n');
    expect(out).toMatch(/has left:\n +\w+ failed: .*\n +\w+ running: /);
    expect(out).not.toMatch(/Error|trying again/);
    const pids = [...out.matchAll(/running pid (\d+)/g)].map(([, pid]) => Number(pid));
    expect(pids).toHaveLength(5);
    for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow('ESRCH');
  });

  it('wait for room, run a daemon on a draining node, and stop it when its service is removed', async ({
    expect,
    onTestFinished,
  }) => {
    const pool = `${programs.pool}-daemon`;
    await berth.registerPool({ pool, shards: 3 });
    await berth.registerNode({ pool, nodeId: 'n7', capacity: {}, drain: true });
    let printed = '';
    const start = ([program = '', ...words]: readonly string[]) => {
      const child = spawn(program, words, {
        env: { ...process.env, ...engine.env },
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      child.stdout.on('data', (chunk) => {
        printed += chunk;
      });
      const closed = once(child, 'close');
      const stop = async () => {
        child.kill();
        await closed;
      };
      onTestFinished(stop);
      return stop;
    };
    const stopWorker = start([...programs.worker, pool, 'logs', '0', 'exec sleep 900']);
    await expect.poll(() => printed).toMatch(/n7.* waits for a node with .*cpu/);
    start([...programs.agent, pool, 'n7']);
    const tasks = async () => (await berth.tasksByService(pool, 'logs')).tasks;
    await expect.poll(tasks, { interval: 250 }).toMatchObject([{ state: 'running', toleratesDrain: true }]);
    const pid = Number((await tasks())[0]?.message?.replace('pid ', ''));
    await stopWorker();
    await berth.removeService(pool, 'logs');
    await expect.poll(tasks, { interval: 250 }).toEqual([]);
    expect(() => process.kill(pid, 0)).toThrow('ESRCH');
  });
});

describe('a first plan', () => {
  beforeAll(async () => {
    await berth.registerPool({ pool: 'mine' });
    await berth.registerNode({ pool: 'mine', nodeId: 'n1', capacity: { cpu: 1000 } });
  });

  it('is applied from the Python of the first steps', async () => {
    const [, code = ''] = /^```python\n(.*?)^```/ms.exec(readFileSync('docs/getting-started.md', 'utf8')) ?? [];
    expect(await run(python, ['-B', '-c', code], { PYTHONPATH: 'examples/python' })).toEqual({
      stdout: 'applied []\n',
      stderr: '',
    });
  });

  it('is applied from the shell, or rejected with the reason', async () => {
    // Debian's AWS CLI comes first, because it is old enough to speak the Query protocol.
    const plan = (node: string) =>
      run('examples/shell/plan.sh', ['mine', node], { PATH: `/usr/bin:${process.env.PATH}` });
    expect(await plan('n1')).toMatchObject({ stdout: 'applied\n' });
    await expect(plan('n2')).rejects.toMatchObject({ code: 1, stdout: expect.stringMatching(/^rejected\t.*n2/) });
  });
});
