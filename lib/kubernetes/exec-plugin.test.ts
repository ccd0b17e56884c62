import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { failure, type HttpsServer, startHttpsServer } from '../../test/kubernetes/https-server.ts';
import { berthCommand } from '../../test/support/command.ts';
import { fromPackageRoot } from '../installation/root.ts';
import { connectToKubeconfig } from './kubeconfig.ts';

const apiVersion = 'client.authentication.k8s.io/v1beta1';
const READ = { method: 'GET', path: ['version'] } as const;
const folder = mkdtempSync(join(tmpdir(), 'berth-exec-'));
const file = join(folder, 'config');
let server: HttpsServer;
beforeAll(async () => {
  server = await startHttpsServer();
});
afterAll(async () => {
  await server.close();
  rmSync(folder, { recursive: true });
});

const prints = (status: object, more = {}) =>
  `cat <<END\n${JSON.stringify({ apiVersion, kind: 'ExecCredential', status, ...more })}\nEND`;

/** Writes a kubeconfig whose user runs `script`, in which $N counts the runs. Another user would leave a file. */
function write(script: string, exec = {}, user = {}) {
  rmSync(join(folder, 'runs'), { force: true });
  const head = `#!/bin/sh\ncd '${folder}'; echo >>runs; N=$(($(wc -l <runs)))`;
  writeFileSync(join(folder, 'plugin'), `${head}\n${script}\n`, { mode: 0o755 });
  const cluster = { server: server.url, 'certificate-authority-data': Buffer.from(server.caPem).toString('base64') };
  const name = 'arn:aws:eks:eu-west-1:111122223333:cluster/staging';
  const users = [
    { name: 'other', user: { exec: { apiVersion, command: 'touch', args: [join(folder, 'other')] } } },
    {
      name: 'u',
      user: { exec: { apiVersion, command: './plugin', args: ['s3cret $HOME'], env: null, ...exec }, ...user },
    },
  ];
  const contexts = [{ name: 'here', context: { cluster: name, user: 'u' } }];
  writeFileSync(file, JSON.stringify({ 'current-context': 'here', contexts, clusters: [{ name, cluster }], users }));
  server.answer(() => ({ json: { metadata: { resourceVersion: '1' }, items: [] } }));
}

const host = {
  env: { PATH: process.env.PATH, OUTER: 'outer', BOTH: 'lost' },
  err: () => undefined,
  hasTerminal: false,
};
const sent = () => server.requests.map(({ headers }) => headers.authorization);

async function ask(times: number, more = {}) {
  const api = await connectToKubeconfig(file, undefined, { host: { ...host, ...more } });
  for (let at = 0; at < times; at++) await api.request(READ);
  api.close();
}

it('runs the command of the chosen user once, beside the file, with its arguments and variables', async () => {
  const script = `echo "$KUBERNETES_EXEC_INFO" >info\n${prints({ token: '$N/$1/$OUTER/$BOTH' })}`;
  write(script, { env: [{ name: 'BOTH', value: 'own' }], provideClusterInfo: true });
  await ask(2);
  expect(sent()).toEqual(Array(2).fill('Bearer 1/s3cret $HOME/outer/own'));
  const spec = { interactive: false, cluster: { server: server.url } };
  expect(JSON.parse(readFileSync(join(folder, 'info'), 'utf8'))).toMatchObject({ apiVersion, spec });
  expect(existsSync(join(folder, 'other'))).toBe(false);
});

it('runs it again when the token has expired', async () => {
  write(prints({ token: 't$N', expirationTimestamp: '2001-01-01T00:00:00Z' }));
  await ask(2);
  expect(sent()).toEqual(['Bearer t2', 'Bearer t3']);
});

it('runs it again when the token is rejected', async () => {
  write(prints({ token: 't$N' }));
  server.answer(({ headers }) =>
    headers.authorization === 'Bearer t1' ? failure(401, 'Unauthorized', '') : { json: {} },
  );
  await ask(1);
  expect(sent()).toEqual(['Bearer t1', 'Bearer t2']);
});

it('prefers a token of the file, as kubectl does', async () => {
  write('exit 1', {}, { token: 'written' });
  await ask(1);
  expect(sent()).toEqual(['Bearer written']);
});

it.each([
  ['echo s3cret; exit 7', {}, /exited with status 7/],
  ['echo s3cret', {}, /printed no JSON/],
  [prints({ token: 's3cret' }, { kind: 's3cret' }), {}, /missing or invalid fields: kind/],
  [prints({ token: 's3cret' }, { apiVersion: 's3cret' }), {}, /a version other than/],
  [prints({ clientKeyData: 's3cret' }), {}, /neither a token nor/],
  ['exec yes s3cret', {}, /more than 1 MiB/],
  ['', { command: 'no-such-plugin', installHint: 'ask the team' }, /was not found: ask the team/],
  ['', { interactiveMode: 'Always' }, /not a terminal/],
  ['', { args: ['s3cret\0'] }, /without NUL/],
])('says what is wrong, without a secret: %j %j', async (script, exec, expected) => {
  write(script, exec);
  const message = await ask(1).catch((error: Error) => error.message);
  expect(message).toMatch(expected);
  expect(message).not.toContain('s3cret');
});

it('ends a command that does not end', async () => {
  write('exec sleep 600');
  await expect(ask(1, { timeoutMs: 20 })).rejects.toThrow('did not finish within');
});

it.each([['status'], ['timetable'], ['check'], ['pause', '--all']])(
  'berth scaler %s needs nothing but the kubeconfig',
  async (...words) => {
    write(`echo hello >&2\n${prints({ token: 't' })}`);
    const done = await berthCommand(host.env, ['scaler', ...words, '--kubeconfig', file, '--context', 'here']);
    expect(done).toMatchObject({ status: 0, err: expect.stringMatching(/^hello\n(berth: acting on .*\n)?$/) });
    expect(done.out + done.err).toMatch(/cluster (eu-west-1\/|arn:aws:eks:eu-west-1:\d+:cluster\/)staging/);
  },
);

it.each([
  [['hold', 'n1', '--context', 'here'], 'add --kubeconfig'],
  [['status', '--context', 'here'], 'add --kubeconfig'],
  [['hold', 'n1', '--kubeconfig', file, '--cluster', 'live'], 'is for eu-west-1/staging'],
])('berth scaler %j asks no cluster', async (words, message) => {
  write('exit 1');
  const env = { BERTH_CLUSTERS: '[{"name":"live","region":"eu-west-1"}]', AWS_ENDPOINT_URL: server.url };
  const { status, err } = await berthCommand(env, ['scaler', ...words]);
  expect([status, err, sent()]).toEqual([2, expect.stringContaining(message), []]);
});

it('is in no function', () => {
  const built = fromPackageRoot('dist/functions');
  const bundles = readdirSync(built, { recursive: true, encoding: 'utf8' }).filter((name) => /\.[cm]?js$/.test(name));
  expect(bundles.length).toBeGreaterThan(3);
  expect(bundles.filter((name) => readFileSync(join(built, name), 'utf8').includes('KUBERNETES_EXEC_INFO'))).toEqual(
    [],
  );
});
