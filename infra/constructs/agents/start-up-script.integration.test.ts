import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { MachineImage } from 'aws-cdk-lib/aws-ec2';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { built } from '../../../lib/installation/built.ts';
import { deployedValue, resourceOf, templateWithGroup } from '../../../test/beds/agents-stack.ts';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import type { BerthAgentsProps } from './props.ts';

const ODD_LABEL = `it's "$HOME" and \`id\``;

/** The real programs that the script may use. Every other one is a stand-in, so it reaches nothing outside. */
const PROGRAMS = ['bash', 'sh', 'cat', 'chmod', 'cp', 'grep', 'ln', 'mkdir', 'mv'];

/** Each stand-in logs its call, and fails as often as the test says. */
const STAND_INS: Readonly<Record<string, string>> = {
  dnf: `case "$*" in *nodejs24*) ln -s "$NODE" "$DESTDIR/bin/node-24";; *nodejs22*) ln -s "$NODE" "$DESTDIR/bin/node-22";; esac`,
  aws: `case "$1" in s3) cp "$AGENT" "\${@: -1}";; *) echo '{"SecretString": "two\\nlines"}';; esac`,
  'cloud-init': 'case "$2" in v1.instance_id) echo i-0123;; v1.availability_zone) echo us-east-1b;; *) exit 1;; esac',
  systemctl: '',
  sleep: '',
};

let bed: BerthBed;
let script: string;

function scriptWith(props: Partial<BerthAgentsProps>): string {
  const template = templateWithGroup(props);
  const { LaunchTemplateData } = resourceOf(template, 'AWS::EC2::LaunchTemplate').Properties;
  const { UserData } = deployedValue<{ UserData: string }>(LaunchTemplateData, bed.env, { WorkersRelease: 'r1' });
  return Buffer.from(UserData, 'base64').toString();
}

beforeAll(async () => {
  bed = await startBerthBed();
  script = scriptWith({ labels: { odd: ODD_LABEL }, spot: true, reservedMemoryMiB: 384 });
}, 60_000);
afterAll(() => bed.stop());

/** Runs the script on a machine that is a folder. `programs` are further stand-ins. */
function boot(
  failures: Readonly<Record<string, number>> = {},
  programs: Readonly<Record<string, string>> = {},
  userData = script,
) {
  const root = mkdtempSync(join(tmpdir(), 'berth-machine-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  mkdirSync(join(root, 'bin'));
  for (const name of PROGRAMS) {
    symlinkSync(
      ['/usr/bin', '/bin'].map((folder) => join(folder, name)).find(existsSync) ?? name,
      join(root, 'bin', name),
    );
  }
  for (const [name, body] of Object.entries({ ...STAND_INS, ...programs })) {
    const logged = `echo "${name} $*" >>${root}/calls`;
    const failing = `[ "$(grep -c '^${name} ' ${root}/calls)" -gt ${failures[name] ?? 0} ] || exit 1`;
    writeFileSync(join(root, 'bin', name), `#!/bin/bash\n${logged}\n${failing}\n${body}\n`, { mode: 0o755 });
  }
  const PATH = `${root}/usr/local/bin:${root}/bin`;
  const env = { PATH, DESTDIR: root, NODE: process.execPath, AGENT: join(built('machine'), 'berth.mjs') };
  const read = (path: string): string => readFileSync(join(root, path), 'utf8');
  writeFileSync(join(root, 'user-data'), userData, { mode: 0o755 });
  const { status, stderr } = spawnSync(join(root, 'user-data'), { env, cwd: root });
  const calls = read('calls').trim().split('\n');
  /** The command and the environment that systemd takes from the unit. */
  const service = () => {
    const unit = ['.service', '.service.d/group.conf']
      .map((end) => read(`etc/systemd/system/berth-agent${end}`))
      .join('');
    const last = (key: string): string => [...unit.matchAll(new RegExp(`^${key}=(.*)$`, 'gm'))].at(-1)?.[1] ?? '';
    const variables = [...read(last('EnvironmentFile')).matchAll(/^(\w+)=(.*)$/gm)].map((match) => match.slice(1));
    const STATE_DIRECTORY = join(root, 'var/lib', last('StateDirectory'));
    return { command: last('ExecStart'), env: { ...Object.fromEntries(variables), PATH, STATE_DIRECTORY } };
  };
  return { status, errors: String(stderr), calls, read, service, root, env };
}

async function stop(agent: ChildProcess): Promise<void> {
  if (agent.exitCode === null && agent.kill('SIGKILL')) await once(agent, 'exit');
}

test('a machine installs the agent in spite of failures, and registers under its id with the labels of its group', async () => {
  const { status, errors, calls, read, service } = boot(
    { dnf: 2, aws: 1 },
    { 'nvidia-smi': 'echo GPU 0: a; echo GPU 1: b' },
  );
  expect(status).toBe(0);
  expect(errors).not.toContain('will not join');
  expect(calls.filter((call) => call.startsWith('dnf'))).toEqual(
    Array(3).fill('dnf install -y docker nodejs24 amazon-ecr-credential-helper'),
  );
  expect(calls.slice(-3)).toEqual([
    'systemctl enable --now docker',
    'systemctl daemon-reload',
    'systemctl enable --now berth-agent',
  ]);
  expect(JSON.parse(read('etc/berth/docker/config.json'))).toEqual({ credsStore: 'ecr-login' });

  await bed.berth.registerPool({ pool: 'prod' });
  const { command, env } = service();
  const ofAws = Object.entries(bed.env).filter(([name]) => /^AWS_(?!REGION)/.test(name));
  const agent = spawn(command, { env: { ...env, ...Object.fromEntries(ofAws), AWS_EC2_METADATA_DISABLED: 'true' } });
  onTestFinished(() => stop(agent));
  const reports: unknown[] = [];
  const received = async () => {
    reports.push(...(await bed.received('reports')).map(({ body }) => JSON.parse(body)));
    return reports[0];
  };
  const labels = {
    odd: ODD_LABEL,
    'berth.group': 'workers',
    'berth.group.release': 'r1',
    'berth.spot': 'true',
    'topology.kubernetes.io/zone': 'us-east-1b',
  };
  await expect.poll(received).toMatchObject({
    pool: 'prod',
    nodeId: 'i-0123',
    reports: [{ kind: 'registration', labels, capacity: { gpu: 2, memory: Math.floor(totalmem() / 2 ** 20) - 384 } }],
  });
}, 60_000);

test('an image that has the programs installs nothing, and its agent gets the exact value of a secret', () => {
  const node = `exec ${process.execPath} "$@"`;
  const berth = 'for last; do :; done; sh -c "$last" sh password';
  const { calls, service } = boot({}, { docker: '', 'docker-credential-ecr-login': '', node, berth });
  expect(calls.filter((call) => call.startsWith('dnf'))).toEqual([]);
  const { command, env } = service();
  const { stdout } = spawnSync(command, { env: { ...env, PATH: env.PATH.split(':')[1] }, encoding: 'utf8' });
  expect(stdout).toBe('two\nlines');
});

test('a machine whose download keeps failing gives up, and starts no agent', () => {
  const { status, calls } = boot({ aws: 100 });
  expect(status).toBe(1);
  expect(calls.filter((call) => call.startsWith('aws s3 cp'))).toHaveLength(9);
  expect(calls.filter((call) => call.startsWith('systemctl'))).toEqual([]);
});

test.each(['v18.20.8', 'v20.18.3'])('the agent does not get the Node.js %s of an image', (version) => {
  const { env } = boot({}, { node: `echo ${version}` }).service();
  expect(spawnSync('node', ['--version'], { env, encoding: 'utf8' }).stdout.trim()).toBe(process.version);
});

test('an older image, whose repository lacks Node.js 24, gets 22', () => {
  const machineImage = MachineImage.resolveSsmParameterAtLaunch('/mine');
  const dnf = `[[ $* != *nodejs24* ]] && ${STAND_INS.dnf}`;
  expect(boot({}, { dnf }, scriptWith({ machineImage })).status).toBe(0);
});

test('the agent allows a mount, and starts only if the commands that mount it succeed', () => {
  const startUpCommands = ['cd "$DESTDIR/mnt/shared"', 'retry mount /mnt/shared', 'echo mounted'];
  const mounting = scriptWith({ allowMounts: ['/mnt/shared'], startUpCommands });
  const { calls, read, service } = boot({ mount: 2 }, { mount: '', berth: 'echo "$@"' }, mounting);
  expect(calls.slice(-3)).toEqual([
    'mount /mnt/shared',
    'systemctl daemon-reload',
    'systemctl enable --now berth-agent',
  ]);
  expect(read('etc/systemd/system/berth-agent.service.d/group.conf')).toContain('RequiresMountsFor=/mnt/shared\n');
  const { command, env } = service();
  const { stdout } = spawnSync(command, { env: { ...env, PATH: env.PATH.split(':')[1] }, encoding: 'utf8' });
  expect(stdout).toContain(' --allow-mount /mnt/shared ');

  const failed = boot({ mount: 100 }, { mount: '' }, mounting);
  expect([failed.status, failed.calls.at(-1)]).toEqual([1, 'mount /mnt/shared']);
  expect(failed.errors).toContain('this machine will not join');
});

test('Docker gets the present login of each registry, and keeps those that the machine has', () => {
  const arn = 'arn:aws:secretsmanager:us-east-1:111122223333:secret:';
  const registryCredentials = {
    'docker.io': { secretArn: `${arn}hub-secret` },
    'ghcr.io': { secretArn: `${arn}ghcr-AbCdEf`, secretFullArn: `${arn}ghcr-AbCdEf` },
  };
  const auths = { 'quay.io': { auth: 'YTpi' } };
  const startUpCommands = [`echo '${JSON.stringify({ auths })}' >"$DOCKER_CONFIG/config.json"`];
  const aws = `[ "$1" = s3 ] || { [ "$VALUE" ] && echo "$VALUE"; exit; }; ${STAND_INS.aws}`;
  const { read, service } = boot({}, { aws }, scriptWith({ registryCredentials, startUpCommands }));
  const hub = 'https://index.docker.io/v1/';
  expect(JSON.parse(read('etc/berth/docker/config.json'))).toEqual({
    auths,
    credsStore: 'ecr-login',
    credHelpers: { 'quay.io': '', 'ghcr.io': 'berth', [hub]: 'berth' },
  });
  const get = (input: string, VALUE: string) =>
    spawnSync('sh', ['-c', 'docker-credential-berth get'], {
      input,
      env: { ...service().env, VALUE },
      encoding: 'utf8',
    });
  for (const [server, id] of [
    [hub, 'hub-secret'],
    ['ghcr.io', `${arn}ghcr-AbCdEf`],
  ] as const) {
    const { stdout } = get(server, JSON.stringify({ username: server, password: ODD_LABEL }));
    expect(JSON.parse(stdout)).toEqual({ Username: server, Secret: ODD_LABEL });
    expect(read('calls')).toContain(`--secret-id ${id} `);
  }
  expect(get(hub, '')).toMatchObject({ status: 1, stderr: expect.stringContaining('hub-secret cannot be read') });
  expect(get(hub, 'bare-token')).toMatchObject({
    status: 1,
    stderr: `berth: cannot log in to ${hub}: the secret hub-secret must be JSON with username and password\n`,
  });
});

test("the manual's command replaces the agent and restarts it, and changes nothing if the download fails", () => {
  const manual = readFileSync(new URL('../../../docs/services/agent-groups.md', import.meta.url), 'utf8');
  const { root, env, read } = boot();
  const command = /^.*systemctl restart berth-agent$/m.exec(manual)?.[0].replace('/usr/local', `${root}/usr/local`);
  const upgradeTo = (AGENT: string) => spawnSync('bash', ['-c', command ?? ''], { env: { ...env, AGENT }, cwd: root });
  const installed = 'usr/local/bin/berth';
  writeFileSync(join(root, installed), 'the old agent');
  expect([upgradeTo('missing').status, read(installed)]).toEqual([1, 'the old agent']);
  expect(read('calls')).not.toContain('restart');
  expect(upgradeTo(env.AGENT).status).toBe(0);
  expect(read('calls')).toMatch(/systemctl restart berth-agent\n$/);
  expect(String(spawnSync(join(root, installed), ['agent', '--help'], { env }).stdout)).toContain('--state-dir');
});
