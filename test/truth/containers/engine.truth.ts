import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { docker, IMAGE, restartDockerd } from '../../../bench/dockerd.ts';
import { type AgentBed, nameOf, outputOf, startAgentBed } from '../../agent/bed.ts';
import { exists, IDLE, inspect, makeImage, NO_DIAL, runtime, shell, wrapped } from './docker.ts';

let bed: AgentBed;
beforeAll(async () => {
  bed = await startAgentBed();
});
afterAll(() => bed.stop());

const exec = (container: string, line: string) => docker(runtime, 'exec', container, 'sh', '-c', line);

describe.concurrent('an agent with the Engine API', () => {
  it('passes the plain keys on, and starts no command for a task but one pull', async (test) => {
    const node = await bed.newNode({ runtime }, test);
    node.start({ runtime: wrapped(node.dir, `echo "$*" >> ${node.dir}/words`) });
    const facts = [
      'cat /proc/1/comm; ulimit -Sn; ulimit -Hn; grep NoNewPrivs /proc/self/status; stat -c "%a %u" /scratch',
      'grep -o "shm.*size=[0-9]*k" /proc/mounts; cat /etc/resolv.conf /etc/hosts; hostname -i; printf "%s" "$PEM"',
    ];
    await node.place(
      'a',
      shell(facts.join('; '), {
        ...{ init: true, noNewPrivileges: true, shmSize: 2 ** 20, hostname: 'own', environment: { PEM: 'two\nlines' } },
        ...{ dns: ['127.0.0.9'], dnsSearch: ['shop.test'], dnsOptions: ['ndots:1'], networks: [{ name: 'keys' }] },
        ulimits: [{ name: 'nofile', soft: 100, hard: 200 }],
        extraHosts: [
          { host: 'db', address: '10.1.2.3' },
          { host: 'node', address: 'host-gateway' },
        ],
        mounts: [{ type: 'tmpfs', target: '/scratch', options: ['uid=7'] }],
      }),
    );
    await node.reaches('a', 'complete');
    const output = await outputOf(node.stateDir);
    const parts = [
      /^docker-init\n100\n200\nNoNewPrivs:\s1\n\d+ 7\n/,
      /size=1024k/,
      /search shop.test/,
      /10.1.2.3\tdb/,
      /\.0\.1\tnode/,
    ];
    for (const part of [...parts, /\n[\d.]+\ntwo\nlines$/]) expect(output).toMatch(part);
    expect((await inspect(nameOf(node.stateDir, 'a'))).HostConfig).toMatchObject({
      Dns: ['127.0.0.9'],
      DnsOptions: ['ndots:1'],
    });
    const commands = readFileSync(`${node.dir}/words`, 'utf8').trim().split('\n');
    expect(commands.filter((words) => !/^(system dial-stdio|logs)/.test(words))).toEqual([`pull ${IMAGE}`]);
  });

  it("uses the image's stop signal and health check, but not for a release of an earlier version", async (test) => {
    const image = '127.0.0.1:9/defaults';
    await makeImage(image, '--stop-signal=SIGQUIT', '--health-cmd=test -e /tmp/up');
    const traps = shell('for s in QUIT TERM; do trap "echo $s; exit" $s; done; echo ready; sleep 600 & wait', {
      image,
      stopGraceSeconds: 30,
    });
    const [node, earlier] = [await bed.newNode({ runtime }, test), await bed.newNode({ runtime }, test)];
    const first = node.start();
    earlier.start({ berth: { ...bed.berth, release: async () => ({ usesImageDefaults: false }) } });
    for (const one of [node, earlier]) await one.place('a', traps);
    await Promise.all([node.reaches('a', 'starting'), earlier.reaches('a', 'running')]);
    await first.stop();
    node.start();
    await exec(nameOf(node.stateDir, 'a'), 'touch /tmp/up');
    await node.reaches('a', 'running');
    for (const [one, signal] of [
      [node, 'QUIT'],
      [earlier, 'TERM'],
    ] as const) {
      await one.until(() => outputOf(one.stateDir)).toBe('ready\n');
      await one.stop('a');
      await one.until(() => outputOf(one.stateDir)).toBe(`ready\n${signal}\n`);
    }
  });

  it('says why a task has failed, without its secrets', async (test) => {
    const node = await bed.newNode({ runtime }, test);
    writeFileSync(join(node.dir, 'key'), 'hidden\n');
    node.start({ secretsDir: node.dir });
    const check = (...command: string[]) => ({ healthcheck: { command, intervalSeconds: 0.2, retries: 1 } });
    const secrets = [{ name: 'key', target: '/key' }];
    await node.place('tells', shell(IDLE, { secrets, ...check('sh', '-c', 'echo "denied: $(cat /key)" >&2; false') }));
    await node.place('lacks', shell(IDLE, check('curl')));
    // containerd can miss that a container runs out of memory in the moment of its start.
    await node.place('greedy', shell('sleep 2; exec tail /dev/zero', { limits: { memory: 16 } }));
    await node.reaches(
      'tells',
      'failed',
      'it was never healthy (raise start_period if it starts slowly), and its health check has failed once: denied: ***',
    );
    await node.reaches('lacks', 'failed', expect.stringContaining('not found'));
    await node.reaches('greedy', 'failed', 'out of memory (exit status 137)');
  });

  it('ends a health check that has run out of time, with its children', async (test) => {
    const node = await bed.newNode({ runtime }, test);
    node.start();
    const command = ['sh', '-c', 'test -e /tmp/once || { touch /tmp/once; sleep 777; true; }'];
    await node.place('a', shell(IDLE, { healthcheck: { command, timeoutSeconds: 2, startPeriodSeconds: 600 } }));
    await node.reaches('a', 'running');
    await node.until(() => exec(nameOf(node.stateDir, 'a'), 'ps')).not.toContain('sleep 777');
  });

  it('says once why containers get no hosts file', async (test) => {
    const node = await bed.newNode({ runtime }, test);
    node.start();
    for (const id of ['a', 'b']) {
      await node.place(
        id,
        shell('true', { networks: [{ name: 'own' }], configs: [{ target: '/etc/hosts', content: '' }] }),
      );
      await node.reaches(id, 'complete');
    }
    expect(node.lines.filter((line) => line.includes('mounts /etc'))).toHaveLength(1);
  });

  it('gives each task GPUs of its own', async (test) => {
    const node = await bed.newNode({ runtime, capacity: { gpu: 3 } }, test);
    node.start();
    const using = (gpu: number) => shell('echo $NVIDIA_VISIBLE_DEVICES; exec sleep 600', { reservations: { gpu } });
    await node.place('a', using(1));
    await node.until(() => outputOf(node.stateDir, 'web#1')).toBe('0\n');
    await node.place('b', using(2));
    await node.until(() => outputOf(node.stateDir, 'web#2')).toBe('1,2\n');
  });

  it("lets only healthy tasks answer to a service's name, also while no agent runs", async (test) => {
    const node = await bed.newNode({ runtime }, test);
    const first = node.start();
    const networks = [{ name: 'named', aliases: ['api'] }];
    const healthcheck = { command: ['test', '-e', '/tmp/up'], startPeriodSeconds: 600, startIntervalSeconds: 0.3 };
    // It ignores its stop signal, and would go on answering.
    const api = (text: string) =>
      shell(`echo ${text} > /tmp/index.html; exec httpd -f -h /tmp`, { networks, healthcheck, stopGraceSeconds: 600 });
    const name = (id: string) => nameOf(node.stateDir, id);
    const answers = () =>
      exec(name('client'), 'for n in 1 2 3 4; do wget -qO- http://api 2>/dev/null || echo none; done | sort -u');
    const heal = (id: string) => exec(name(id), 'touch /tmp/up').then(() => node.reaches(id, 'running'));
    await node.place(
      'client',
      shell(`echo 10.0.0.9 own >> /etc/hosts; ${IDLE}`, {
        networks: [{ name: 'named' }],
        dnsOptions: ['timeout:1', 'attempts:1'],
      }),
    );
    // Otherwise the clean-up waits for their grace period. After a failure, either may not be running.
    node.atEnd(
      async () => void (await Promise.allSettled(['old', 'new'].map((id) => docker(runtime, 'kill', name(id))))),
    );
    await node.place('old', api('old'));
    await Promise.all([node.reaches('client', 'running'), node.reaches('old', 'starting')]);
    expect(await answers()).toBe('none');
    expect(await exec(name('old'), 'wget -qO- http://api')).toBe('old');
    await heal('old');
    await node.place('new', api('new'));
    await node.reaches('new', 'starting');
    await first.stop();
    expect(await answers()).toBe('old');
    node.start();
    await heal('new');
    await node.stop('old');
    await node.until(() => exec(name('client'), 'grep -c api /etc/hosts')).toBe('1');
    expect(await answers()).toBe('new');
    expect(await exec(name('client'), 'cat /etc/hosts')).toContain('10.0.0.9 own');
  });

  it('adopts the containers of an earlier agent, which go on finding new tasks', async (test) => {
    const node = await bed.newNode({ runtime }, test);
    const earlier = node.start({ runtime: wrapped(node.dir, NO_DIAL) });
    const serving = (alias: string) =>
      shell(`echo ${alias} > /tmp/index.html; exec httpd -f -h /tmp`, {
        networks: [{ name: 'mixed', aliases: [alias] }],
        healthcheck: { command: ['wget', '-qO-', 'http://127.0.0.1'] },
      });
    await node.place('old', serving('old'));
    await node.place('prepared', shell('true'), { desiredState: 'ready' });
    await node.reaches('old', 'running');
    await node.until(() => exists('container', nameOf(node.stateDir, 'prepared'))).toBe(true);
    await earlier.stop();
    const { Id } = await inspect(nameOf(node.stateDir, 'old'));
    node.start();
    await node.place('new', serving('new'));
    await node.place('prepared', shell('true'), { desiredState: 'running' });
    await Promise.all([node.reaches('new', 'running'), node.reaches('prepared', 'complete')]);
    expect(await exec(Id, 'wget -qO- http://new')).toBe('new');
    expect(await exec(nameOf(node.stateDir, 'new'), 'wget -qO- http://old')).toBe('old');
  });

  it('restores the build of a release without a digest after a later one has pulled its tag', async (test) => {
    const node = await bed.newNode({ runtime }, test);
    const image = '127.0.0.1:9/moved';
    await makeImage(image, '--env=BUILD=old');
    const pushed = await makeImage('127.0.0.1:9/pushed', '--env=BUILD=new');
    node.start({
      runtime: wrapped(node.dir, `[ $1 = pull -a -e ${node.dir}/pushed ] && set -- tag ${pushed} ${image}`),
    });
    for (const [at, build] of ['old', 'new', 'old'].entries()) {
      // Like a rollback, the third task returns to the first release without applying it again.
      const earlier = at === 2 ? (await node.task('t0'))?.payload : undefined;
      await node.place(`t${at}`, earlier ?? shell('echo $BUILD', { image, forced: build }));
      await node.reaches(`t${at}`, 'complete');
      expect(await outputOf(node.stateDir, `web#${at + 1}`)).toBe(`${build}\n`);
      writeFileSync(`${node.dir}/pushed`, '');
    }
  });

  it('calls a job complete that has finished while it was away, but none that was stopped through Docker', async (test) => {
    const node = await bed.newNode({ runtime }, test);
    const first = node.start();
    await node.place('stopped', shell(IDLE));
    await node.place('job', shell('until [ -e /tmp/go ]; do sleep 0.1; done'));
    await node.until(() => outputOf(node.stateDir)).toBe('ready\n');
    await docker(runtime, 'stop', nameOf(node.stateDir, 'stopped'));
    await Promise.all([node.reaches('stopped', 'shutdown'), node.reaches('job', 'running')]);
    await first.stop();
    await docker(runtime, 'exec', '--detach', nameOf(node.stateDir, 'job'), 'touch', '/tmp/go');
    await docker(runtime, 'wait', nameOf(node.stateDir, 'job'));
    node.start();
    await node.reaches('job', 'complete');
  });
});

it('a task that a restart of Docker has ended is neither complete nor failed, with or without an agent', async (test) => {
  const nodes = await Promise.all([0, 1, 2].map(() => bed.newNode({ runtime }, test)));
  const agents = nodes.map((node, at) => node.start({ runtime: wrapped(node.dir, at === 1 ? NO_DIAL : '') }));
  await Promise.all(
    nodes.map(async (node) => {
      await node.place('heeds', shell(IDLE));
      await node.place('fails', shell(IDLE.replace('exit 0', 'exit 1')));
      await node.reaches('heeds', 'running');
      await node.reaches('fails', 'running');
    }),
  );
  await agents[2]?.stop();
  await restartDockerd(runtime);
  nodes[2]?.start();
  for (const node of nodes) {
    for (const id of ['heeds', 'fails']) await node.reaches(id, 'shutdown', expect.stringContaining('restarted'));
    await node.place('job', shell('true'));
    await node.reaches('job', 'complete');
  }
});

it("warns of a file that the image's user cannot read", async (test) => {
  const node = await bed.newNode({ runtime }, test);
  const lines: string[] = [];
  node.start({ log: (line) => void lines.push(line) });
  const image = `${IMAGE}-user`;
  await makeImage(image, '--user=1005:1005');
  const configs = [{ target: '/key', content: 'x', mode: 0o440 }];
  await node.place('a', shell(IDLE, { image, configs }));
  await node.reaches('a', 'running');
  expect(lines.join()).toMatch(/\/key belongs to root.*uid: "1005"/);
});

it('keeps names up to date after its state is lost, and ends a task whose hosts file it cannot write', async (test) => {
  const node = await bed.newNode({ runtime }, test);
  const agent = node.start();
  const run = async (id: string, more = {}): Promise<string> => {
    await node.place(id, shell(IDLE, { networks: [{ name: 'lost', aliases: [id] }], ...more }));
    await node.reaches(id, 'running');
    return nameOf(node.stateDir, id);
  };
  const client = await run('client');
  await run('sealed', { readOnly: true });
  await agent.stop();
  rmSync(node.stateDir, { recursive: true });
  node.start();
  await node.reaches('sealed', 'shutdown', expect.stringContaining('hosts file was deleted'));
  await run('late', { healthcheck: { command: ['true'] } });
  await exec(client, 'ping -c 1 late');
  expect(await exec(client, 'cat /etc/hosts')).toMatch(/\tlate$/m);
});

it.for([
  ['with', ''],
  ['without', NO_DIAL],
] as const)(
  "keeps the daemon's log driver and limits %s the Engine API, and rotates only a log that has none",
  async ([, first], test) => {
    const node = await bed.newNode({ runtime }, test);
    node.start({ runtime: wrapped(node.dir, first) });
    const file = join(dirname(runtime), 'daemon.json');
    const usual = JSON.parse(readFileSync(file, 'utf8'));
    const seen: object[] = [];
    for (const [at, settings] of [{ 'log-driver': 'local' }, { 'log-opts': { 'max-size': '1m' } }, {}].entries()) {
      writeFileSync(file, JSON.stringify({ ...usual, ...settings }));
      await restartDockerd(runtime);
      await node.place(`t${at}`, shell('true'));
      await node.reaches(`t${at}`, 'complete');
      seen.push((await inspect(nameOf(node.stateDir, `t${at}`))).HostConfig.LogConfig);
    }
    expect(await docker(runtime, 'ps', '--all', '--quiet', '--filter=name=-logging')).toBe('');
    expect(seen).toEqual([
      { Type: 'local', Config: {} },
      { Type: 'json-file', Config: { 'max-size': '1m' } },
      { Type: 'json-file', Config: { 'max-size': '10485760', 'max-file': '2' } },
    ]);
  },
);
