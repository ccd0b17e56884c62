import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { GetQueueAttributesCommand, SQSClient } from '@aws-sdk/client-sqs';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { startConsole } from '../lib/console/server.ts';
import { serveOnLoopback } from '../sim/loopback-server.ts';
import { berthCommand } from '../test/support/command.ts';
import { cells, Kubectl } from '../test/support/kubectl.ts';
import { makeOwnTmp } from '../test/support/own-tmp.ts';
import { TYPESCRIPT_FLAGS } from '../test/support/typescript-flags.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
const EXAMPLE = fileURLToPath(new URL('../deploy/kubernetes/examples/pool.yaml', import.meta.url));

let directory: string;
let child: ChildProcess | undefined;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-main-'));
  makeOwnTmp(join(directory, 'tmp'));
});

afterEach(() => {
  child?.kill('SIGKILL');
  rmSync(directory, { recursive: true });
});

/** Runs `npm start -- ARGS` without npm. */
const run = (...args: string[]) => launch(process.execPath, [...TYPESCRIPT_FLAGS, MAIN, ...args]);

function launch(program: string, args: readonly string[]) {
  const env: NodeJS.ProcessEnv = { ...process.env, TMPDIR: join(directory, 'tmp') };
  // Without the variables by which vitest keeps tests away from AWS: the engine would take them for running services.
  delete env.AWS_ENDPOINT_URL;
  const started = spawn(program, args, { env });
  child = started;
  const printed = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr'] as const) {
    started[stream].setEncoding('utf8').on('data', (text: string) => {
      printed[stream] += text;
    });
  }
  const ended = once(started, 'close').then(([status, signal]) => status ?? signal);
  return { printed, ended, kill: (signal: NodeJS.Signals) => started.kill(signal) };
}

/** Waits until `running` is ready. */
async function ready(running: ReturnType<typeof launch>) {
  const early = running.ended.then((status) =>
    Promise.reject(new Error(`ended with ${status}: ${running.printed.stderr}`)),
  );
  await Promise.race([expect.poll(() => running.printed.stdout).toContain('Ctrl-C to stop.'), early]);
  early.catch(() => undefined);
  return running;
}

function environmentIn(file: string): Record<string, string> {
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  const unquoted = (value: string) => value.replace(/^'(.*)'$/, '$1');
  return Object.fromEntries(
    lines.map((line) => {
      const [, name = '', value = ''] = /^export (\w+)=(.*)$/.exec(line) ?? [];
      return [name, unquoted(value)];
    }),
  );
}

describe('npm start', () => {
  test('starts the deployed app, prints where its services are, keeps data with --data, and ends by Ctrl-C with status 0', async () => {
    const [data, envFile] = [join(directory, 'data'), join(directory, 'env')];
    const { printed, ended, kill } = await ready(run('--data', data, '--write-env', envFile));

    expect(printed.stdout).toMatch(/\[\d+\.\d s\] starting DynamoDB\n\[.*\] reading the templates[\s\S]*\[.*\] ready/);
    expect(printed.stdout).toContain('queue Berth-plans.fifo -> PlanApplier');
    expect(printed.stdout).toContain(data);
    expect(printed.stdout).toContain(`. ${envFile}`);
    const env = environmentIn(envFile);
    expect(env).toMatchObject({
      BERTH_TABLE_NODES: 'Berth-Nodes',
      AWS_REGION: 'us-east-1',
      // Marks the URLs, so that another engine does not use them.
      BERTH_ENGINE: `${env.AWS_ENDPOINT_URL_DYNAMODB},${env.AWS_ENDPOINT_URL_SQS}`,
    });
    const sqs = new SQSClient({ endpoint: env.AWS_ENDPOINT_URL_SQS ?? '' });
    const input = { QueueUrl: env.BERTH_QUEUE_PLANS, AttributeNames: ['VisibilityTimeout' as const] };
    expect((await sqs.send(new GetQueueAttributesCommand(input))).Attributes).toEqual({ VisibilityTimeout: '180' });
    sqs.destroy();

    // The terminal and npm both send the signal.
    kill('SIGINT');
    kill('SIGINT');
    expect(await ended).toBe(0);
    expect(printed.stdout).toMatch(/stopping\nstopped\n$/);
    expect(readdirSync(join(directory, 'tmp')).filter((name) => name.startsWith('berth-'))).toEqual([]);
    expect(readdirSync(data).toSorted()).toEqual([
      'dynamodb.sqlite',
      'engine.log',
      'lock',
      'ports.json',
      'queues.jsonl',
    ]);
  });

  test('with --data, a separate console recovers after a restart, and the engine says if a former port is taken', async () => {
    const [data, envFile] = [join(directory, 'data'), join(directory, 'env')];
    const kubeconfig = join(directory, 'kubeconfig');
    const start = () => ready(run('--data', data, '--write-env', envFile, '--kubeconfig', kubeconfig, '--quiet'));
    const apiServer = () => /server: (\S+)/.exec(readFileSync(kubeconfig, 'utf8'))?.[1];
    const MOVED = 'restart running programs with the new file';
    let engine = await start();
    const stop = () => {
      engine.kill('SIGINT');
      return engine.ended;
    };
    expect(engine.printed.stdout).not.toContain(MOVED);

    // Another program of this machine can take a port while the engine is down, so this is tried a few times.
    for (let tries = 1; ; tries++) {
      const [env, server] = [environmentIn(envFile), apiServer()];
      const page = await startConsole({ env, explain: String });
      onTestFinished(() => page.close());
      const status = async () => (await fetch(`${page.url}api/status?fresh`)).text();
      await stop();
      await expect.poll(status).toContain('"unreachable":true');
      engine = await start();
      if (engine.printed.stdout.includes(MOVED) && tries < 5) continue;
      expect(engine.printed.stdout).not.toContain(MOVED);
      expect(apiServer()).toBe(server);
      expect((await berthCommand(env, ['pool', 'set', 'afterwards', '--create'])).status).toBe(0);
      await expect.poll(status).toMatch(/^(?!.*"unreachable":true).*"afterwards"/);
      const kubectl = new Kubectl(directory);
      kubectl.use(readFileSync(kubeconfig, 'utf8'));
      await kubectl.say('apply', '-f', EXAMPLE);
      await expect.poll(status).toMatch(/"group":"game".*"unread":\[\]/);
      break;
    }

    const former = environmentIn(envFile).AWS_ENDPOINT_URL_SQS ?? '';
    await stop();
    const other = await serveOnLoopback(createServer(), Number(new URL(former).port));
    onTestFinished(() => other.close());
    engine = await start();
    expect(engine.printed.stdout).toContain(MOVED);
    expect(environmentIn(envFile).AWS_ENDPOINT_URL_SQS).not.toBe(former);
    await stop();
  });

  test.each(['SIGTERM', 'SIGKILL'] as const)('ends everything when %s ends npm alone', async (signal) => {
    const { printed, ended, kill } = await ready(launch('npm', ['--prefix', ROOT, 'start']));
    kill(signal);
    await ended;
    expect(printed.stdout).toMatch(/stopping\nstopped\n$/);
  });

  test('simulates a cluster with --kubeconfig for kubectl, berth and the node scaler', async () => {
    const [file, envFile] = [join(directory, 'kubeconfig'), join(directory, 'env')];
    const { printed, ended, kill } = await ready(run('--kubeconfig', file, '--write-env', envFile));
    expect(printed.stdout).toContain('Ticks -> NodeScaler');
    for (const words of ['get nodes', 'apply -f deploy/kubernetes/examples/pool.yaml', 'get gsn -w']) {
      expect(printed.stdout).toContain(`\n  kubectl --kubeconfig ${file} ${words}\n`);
    }
    expect(printed.stdout).toContain('\n  berth scaler status');

    const kubectl = new Kubectl(directory);
    kubectl.use(readFileSync(file, 'utf8'));
    const nodes = cells(
      await kubectl.say('get', 'nodes', '--no-headers', '-l', 'eks.amazonaws.com/nodegroup=gameserver'),
    );
    expect(nodes.map(([, status]) => status)).toEqual(['Ready', 'Ready']);
    expect(await kubectl.say('get', 'gs', '--all-namespaces')).toContain('Allocated');
    await kubectl.say('apply', '-f', EXAMPLE);
    expect(await berthCommand(environmentIn(envFile), ['status'])).toMatchObject({
      status: 0,
      out: expect.stringMatching(/^All is well/),
    });
    const { status, out, err } = await berthCommand(environmentIn(envFile), ['scaler', 'check']);
    expect({ status, err }).toEqual({ status: 0, err: '' });
    // The schedule wants more than one node on Friday evenings.
    expect(out).toMatch(/\ngame +eks, group of 2 \(0 to 40\) [\s\S]*\ngame: would order \d+ nodes?\n/);

    kill('SIGTERM');
    expect(await ended).toBe(0);
  });

  test('does not overwrite the kubeconfig of a real cluster', async () => {
    const file = join(directory, 'kubeconfig');
    writeFileSync(file, 'clusters: [{ name: real, cluster: { server: https://example.com } }]');
    const { printed, ended } = run('--kubeconfig', file);
    expect(await ended).toBe(1);
    expect(printed.stderr).toMatch(/^Cannot start: .*\/kubeconfig exists and is not .*; specify another file\n$/);
    expect(readFileSync(file, 'utf8')).toContain('https://example.com');
  });

  test('does not replace a file of the user in the directory of --data', async () => {
    writeFileSync(join(directory, 'ports.json'), '{"web": 80}');
    const { printed, ended } = run('--data', directory);
    expect(await ended).toBe(1);
    expect(printed.stderr).toContain('the engine would replace ports.json');
  });

  test.each([
    { args: ['--nonsense'], message: "unknown option '--nonsense'" },
    { args: ['extra'], message: 'too many arguments' },
    { args: ['--data'], message: "option '--data <dir>' argument missing" },
  ])('rejects $args', async ({ args, message }) => {
    const { printed, ended } = run(...args);
    expect(await ended).toBe(1);
    expect(printed.stderr).toContain(message);
  });

  test('prints its options with --help', async () => {
    const { printed, ended } = run('--help');
    expect(await ended).toBe(0);
    for (const option of ['--data <dir>', '--write-env <file>', '--kubeconfig <file>', '--quiet'])
      expect(printed.stdout).toContain(option);
  });

  test('prints one line and exits with status 1 if it cannot start', async () => {
    const { printed, ended } = run('--data', '/dev/null/data');
    expect(await ended).toBe(1);
    expect(printed.stderr).toMatch(/^Cannot start: the data directory \/dev\/null\/data cannot be created: .*\n$/);
  });
});
