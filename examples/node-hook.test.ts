import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { type Client, credentials } from '@grpc/grpc-js';
import { mockClient } from 'aws-sdk-client-mock';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { cronTimes } from '../lib/cron/croner.ts';
import type { HookSettings } from '../lib/node-scaler/clusters/cluster-settings.ts';
import { readSpec } from '../lib/node-scaler/gameservernode/spec.ts';
import { hookCredentials } from '../lib/providers/hook-credentials.ts';
import { providersOf } from '../lib/providers/providers.ts';
import type { EpochMs } from '../lib/time.ts';
import { RecordedAws } from '../test/doubles/scaler/recorded-aws.ts';
import { type HookCertificates, hookCertificates, hookService } from '../test/doubles/scaler/recorded-hook.ts';
import { TYPESCRIPT_FLAGS } from '../test/support/typescript-flags.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

let folder: string;
let certificates: HookCertificates;
const children = new Set<ChildProcess>();

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'berth-hook-'));
  certificates = await hookCertificates();
  await writeFile(join(folder, 'cert.pem'), certificates.cert);
  await writeFile(join(folder, 'key.pem'), certificates.key);
});
afterEach(() => {
  for (const child of children) child.kill('SIGKILL');
});
afterAll(() => rm(folder, { recursive: true, force: true }));

/** Starts the hook as its first comment says. Resolves once it listens. */
async function start(...words: string[]): Promise<{ readonly port: number; readonly child: ChildProcess }> {
  const files = ['--cert', join(folder, 'cert.pem'), '--key', join(folder, 'key.pem')];
  const all = [...TYPESCRIPT_FLAGS, 'examples/node-hook.ts', ...files, '--port', '0', ...words];
  const child = spawn(process.execPath, all, { cwd: ROOT });
  children.add(child);
  child.on('close', () => children.delete(child));
  return new Promise((resolve, reject) => {
    let out = '';
    const gather = (chunk: Buffer) => {
      out += chunk.toString();
      const port = /listening on 127\.0\.0\.1:(\d+)/.exec(out)?.[1];
      if (port !== undefined) resolve({ port: Number(port), child });
    };
    child.stdout.on('data', gather);
    child.stderr.on('data', gather);
    child.on('close', (status) => reject(new Error(`the hook ended with ${status}: ${out}`)));
  });
}

/** The scaler's own provider for a pool of the hook. */
function scaler(port: number, config: Record<string, string> = { nodepool: 'gameserver' }, hooks: HookSettings[] = []) {
  const { eks, autoScaling } = new RecordedAws();
  let now = Date.parse('2026-01-15T12:00:00Z');
  const clock = () => {
    now += 60_000;
    return now as EpochMs;
  };
  const provide = providersOf({
    cluster: 'prod',
    eks,
    autoScaling,
    resolveService: async () => undefined,
    clock,
    hookCredentials: hookCredentials(hooks, clock),
  });
  const caBundle = Buffer.from(certificates.ca).toString('base64');
  const grpcHook = { address: `127.0.0.1:${port}`, caBundle };
  const read = readSpec({ replicas: 1, provider: 'custom', config, grpcHook }, cronTimes);
  if (!('spec' in read)) throw new Error(JSON.stringify(read.problems));
  return provide('game', read.spec);
}

/** A client that another toolchain than the scaler's makes from the contract. */
function caller(port: number) {
  const Stub = hookService();
  const client = new Stub(`localhost:${port}`, credentials.createSsl(Buffer.from(certificates.ca)));
  return {
    ask: (method: string, request: object) =>
      new Promise<unknown>((resolve, reject) => {
        const stub = client as Client &
          Record<string, (request: object, answer: (e: unknown, r: unknown) => void) => void>;
        stub[method]?.(request, (error, reply) => (error ? reject(error) : resolve(reply)));
      }),
    close: () => client.close(),
  };
}

const CONFIG = { provider: 'custom', values: { nodepool: 'gameserver' } };

it('makes the machines that the scaler orders, up to its limit', async () => {
  const { port, child } = await start();
  const provider = scaler(port);
  const { ask, close } = caller(port);
  try {
    expect(await provider.validate()).toEqual({ problems: [], warnings: [] });
    await provider.increase({ by: 2 });
    await provider.increase({ by: 1 });
    expect(await ask('Size', CONFIG)).toEqual({ target: 3, ready: 3 });

    await provider.endMachine({ node: 'nobody' });
    expect(await ask('Size', CONFIG)).toEqual({ target: 3, ready: 3 });
    await expect(provider.increase({ by: 18 })).rejects.toMatchObject({ kind: 'rejected', code: 'RESOURCE_EXHAUSTED' });
    expect(await ask('Size', CONFIG)).toEqual({ target: 3, ready: 3 });
  } finally {
    close();
  }
  child.kill('SIGTERM');
  expect(await new Promise((resolve) => child.on('close', resolve))).toBe(0);
});

it('carries out a repeated order once', async () => {
  const { port } = await start();
  const { ask, close } = caller(port);
  try {
    const order = { increase_size: 2, config: { ...CONFIG, values: { ...CONFIG.values, requestId: 'prod/game/1' } } };
    await ask('Increase', order);
    await ask('Increase', order);
    expect(await ask('Size', CONFIG)).toEqual({ target: 2, ready: 2 });
    await expect(ask('Increase', { increase_size: 0, config: CONFIG })).rejects.toMatchObject({ code: 3 });
  } finally {
    close();
  }
});

it('names its pools if the scaler asks for another one', async () => {
  const { port } = await start('--pool', 'a', '--pool', 'b');
  expect(await scaler(port, { nodepool: 'c' }).validate()).toEqual({
    problems: [{ path: 'spec.config.nodepool', message: 'FieldValueNotFound: no pool c; there are a, b' }],
    warnings: [],
  });
  expect((await scaler(port, {}).validate()).problems).toHaveLength(1);
});

it('makes and ends machines by commands, and rejects an order whose command fails', async () => {
  const log = join(folder, 'log');
  const { port } = await start(
    '--add',
    `echo "add $MACHINE" >> ${log}`,
    '--remove',
    `echo "remove $MACHINE" >> ${log}`,
  );
  const provider = scaler(port);

  await provider.increase({ by: 1 });
  const [machine = ''] = /gameserver-\S+/.exec(await readFile(log, 'utf8')) ?? [];
  await provider.endMachine({ node: machine });
  await provider.endMachine({ node: machine });

  expect(await readFile(log, 'utf8')).toBe(`add ${machine}\nremove ${machine}\n`);
  const broken = scaler((await start('--add', 'false')).port);
  await expect(broken.increase({ by: 1 })).rejects.toMatchObject({ kind: 'rejected', code: 'RESOURCE_EXHAUSTED' });
});

it.each([
  [['--nope'], /--nope/],
  [['--cert', 'none.pem', '--key', 'none.key'], /none\.pem/],
  [[], /--cert and --key/],
])('does not start with %j, and prints the reason', (words, says) => {
  const { status, stderr } = spawnSync(process.execPath, [...TYPESCRIPT_FLAGS, 'examples/node-hook.ts', ...words], {
    cwd: ROOT,
    encoding: 'utf8',
  });
  expect(status).toBe(2);
  expect(stderr).toMatch(says);
  expect(stderr).not.toMatch(/\n {4}at /);
});

it.each(['--token-file', '--client-ca'])('with %s it takes orders from Berth alone', async (option) => {
  const token = 'a-token-of-some-length';
  const client = await hookCertificates({ isClient: true });
  const [known, secret] =
    option === '--token-file' ? [`old\n${token}\n`, token] : [client.ca, `${client.cert}\n${client.key}`];
  await writeFile(join(folder, 'known'), known);
  const { port } = await start(option, join(folder, 'known'));
  const secrets = mockClient(SecretsManagerClient);
  onTestFinished(() => secrets.restore());
  secrets.on(GetSecretValueCommand).resolves({ SecretString: 'the-token-of-another-hook' });
  secrets.on(GetSecretValueCommand, { SecretId: `arn:aws:s:eu-west-1:${option}` }).resolves({ SecretString: secret });
  const order = (name: string) =>
    scaler(port, undefined, [{ address: `127.0.0.1:${port}`, secretArn: `arn:aws:s:eu-west-1:${name}` }]).increase({
      by: 1,
    });
  await expect(scaler(port).increase({ by: 1 })).rejects.toThrow(/UNAUTHENTICATED.*`hooks`|did not answer/);
  await expect(order('other')).rejects.toThrow(/UNAUTHENTICATED|did not answer/);
  await expect(order(option)).resolves.toBeUndefined();
});
