import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, type TestContext } from 'vitest';
import { docker, IMAGE } from '../../../bench/dockerd.ts';
import type { AgentOptions } from '../../../lib/agent/options.ts';
import { readRecords } from '../../../lib/agent/state.ts';
import { payloadText, type ScheduledPayload, scheduledPayload } from '../../../lib/model/template.ts';
import { type AgentBed, nameOf, outputOf, startAgentBed } from '../../agent/bed.ts';
import { ROLE, startSts } from '../../doubles/sts.ts';
import { inspect, makeImage, NO_DIAL, runtime, SERVE, shell, wrapped } from './docker.ts';

const OTHER_IMAGE = '127.0.0.1:9/other:1';
let bed: AgentBed;
beforeAll(async () => {
  [bed] = await Promise.all([startAgentBed(), makeImage(OTHER_IMAGE)]);
});
afterAll(() => bed.stop());

describe.concurrent.each([
  { how: 'the Engine API', first: '', id: 1 },
  { how: 'a command that lacks dial-stdio', first: NO_DIAL, id: 2 },
])('the container driver with $how', ({ first: prelude, id }) => {
  async function newNode(test: TestContext, options: Partial<AgentOptions> = {}) {
    const node = await bed.newNode({ runtime, ...options }, test);
    const own = wrapped(node.dir, `[ -e ${node.dir}/away ] && echo away >&2 && exit 1\n${prelude}`);
    return { ...node, start: (more: Partial<AgentOptions> = {}) => node.start({ runtime: own, ...more }) };
  }

  it('gives a container all that its template says', async (test) => {
    const node = await newNode(test);
    const shared = join(node.dir, 'a,"b"');
    mkdirSync(shared);
    writeFileSync(join(shared, 'file'), 'bound ');
    writeFileSync(join(node.dir, 'key'), 'hidden');
    node.start({ secretsDir: node.dir, allowMounts: [shared] });
    const line =
      'cat /in/file /etc/c; wc -c < /run/secrets/key; echo "$ONE|$TWO|$(hostname)|$(id -u)|$PWD"; touch /x || exit 3';
    await node.place('a', {
      image: IMAGE,
      entrypoint: ['sh', '-c'],
      command: [`exec 2>/dev/null; ${line}`],
      environment: { ONE: ' "a" #b', TWO: 'two\nlines', DOCKER_HOST: 'nowhere' },
      ...{ hostname: 'h{{.Task.Slot}}', user: '7', workingDir: '/bin', readOnly: true, capDrop: ['ALL'] },
      mounts: [
        { type: 'bind', source: shared, target: '/in', readOnly: true },
        { type: 'volume', source: 'data-{{.Task.Slot}}', target: '/data' },
        { type: 'tmpfs', target: '/tmp', size: 65_536 },
      ],
      configs: [{ target: '/etc/c', content: 'config ' }],
      secrets: [{ name: 'key', target: '/run/secrets/key', mode: 0o400, uid: 7 }],
      limits: { cpu: 500, memory: 32, pids: 50 },
    });
    await node.reaches('a', 'failed', 'exit status 3');
    expect(await outputOf(node.stateDir, 'web#1')).toBe('bound config 6\n "a" #b|two\nlines|h1|7|/bin\n');
    const container = await inspect(nameOf(node.stateDir, 'a'));
    expect(container.HostConfig).toMatchObject({
      ...{ Memory: 32 * 2 ** 20, NanoCpus: 5e8, PidsLimit: 50, CapDrop: ['ALL'], ReadonlyRootfs: true },
      LogConfig: { Config: { 'max-file': '2' } },
    });
    expect(container.Mounts).toContainEqual(expect.objectContaining({ Name: 'data-1' }));
    expect(JSON.stringify(container)).not.toContain('hidden');
    expect((await bed.berth.node(node.pool, 'n1')).profile?.labels).toMatchObject({ 'berth.driver.container': 'true' });
    expect((await bed.berth.node(node.pool, 'n1')).profile?.labels?.['berth.template.keys']).toBe(
      prelude ? undefined : '1',
    );
  });

  it('shows any user of a container the credentials of its role, and then their successors', async (test) => {
    const sts = await startSts(4);
    test.onTestFinished(sts.stop);
    const node = await newNode(test, { sts: sts.config, allowRoles: [ROLE] });
    node.start();
    const ask = 'eval "$(sed -n "s/^credential_process = //p" "$AWS_CONFIG_FILE")"';
    const image = `with-keys:${id}`;
    await makeImage(image, '--env=AWS_ACCESS_KEY_ID=old', '--env=AWS_PROFILE=prod');
    // A command that hides the Engine API cannot remove the variables of an image.
    const clean = prelude ? '' : '[ -z "$AWS_ACCESS_KEY_ID$AWS_PROFILE" ] || exit 2;';
    const line = `${clean} first=$(${ask}) || exit 1; until [ "$(${ask})" != "$first" ]; do sleep 0.2; done; ${ask}`;
    await node.place('a', shell(line, { image, role: ROLE, user: '7', readOnly: true }));
    await node.reaches('a', 'complete');
    expect(JSON.parse((await outputOf(node.stateDir, 'web#1')) ?? '').AccessKeyId).toMatch(/^ASIA[1-9]/);
    expect(JSON.stringify(await inspect(nameOf(node.stateDir, 'a')))).not.toMatch(/hidden|AKIA/);
  });

  it('publishes on its address, resolves aliases, and rejects a port that is taken', async (test) => {
    const node = await newNode(test, { address: '127.0.0.2' });
    node.start();
    // The ports are those of the daemon's own network.
    const ports = [{ published: 8080 + id, target: 80 }];
    const networks = [{ name: `front${id}` }, { name: `back${id}`, aliases: ['api'] }];
    const healthcheck = { command: ['wget', '-qO-', 'http://127.0.0.1'] };
    await node.place('server', shell(SERVE, { ports, networks, healthcheck }));
    await node.reaches('server', 'running');
    const get = (ip: string) =>
      docker(runtime, 'run', '--rm', '--network=host', IMAGE, 'wget', '-qO-', `http://${ip}:${8080 + id}`);
    expect(await get('127.0.0.2')).toBe('hello');
    await expect(get('127.0.0.3')).rejects.toThrow('refused');
    await node.place('client', shell('wget -qO- http://api', { networks: [{ name: `back${id}` }] }));
    await node.place('second', shell(SERVE, { ports }));
    await node.place('plain', shell('true', { networks: [{ name: 'bridge', aliases: ['web'] }] }));
    await node.reaches('client', 'complete');
    await node.reaches('plain', 'complete');
    await node.reaches('second', 'rejected', expect.stringContaining('already allocated'));
  });

  it('rejects a missing image, a mount that is not allowed and the network of the machine', async (test) => {
    const node = await newNode(test);
    mkdirSync(join(node.dir, 'allowed'));
    symlinkSync(node.dir, join(node.dir, 'allowed/link'));
    node.start({ allowMounts: [join(node.dir, 'allowed')] });
    await node.place('image', { image: '127.0.0.1:9/missing' });
    await node.place(
      'mount',
      shell('true', { mounts: [{ type: 'bind', source: `${node.dir}/allowed/link`, target: '/in' }] }),
    );
    await node.place('network', shell('true', { networks: [{ name: 'host' }] }));
    await node.reaches('image', 'rejected', expect.stringContaining('127.0.0.1:9'));
    await node.reaches('mount', 'rejected', expect.stringContaining('--allow-mount'));
    await node.reaches('network', 'rejected', expect.stringContaining('not a valid bridge'));
  });

  it('kills a container that is unhealthy or ignores its signal', async (test) => {
    const node = await newNode(test);
    node.start();
    await node.place(
      'ill',
      shell('sleep 600', { healthcheck: { command: ['sh', '-c', 'curl'], intervalSeconds: 0.5, retries: 2 } }),
    );
    await node.place('deaf', shell('exec sleep 600'));
    await node.reaches('deaf', 'running');
    await node.stop('deaf');
    await Promise.all([
      node.reaches(
        'ill',
        'failed',
        'it was never healthy (raise start_period if it starts slowly), and its health check has failed 2 times: sh: curl: not found',
      ),
      node.reaches('deaf', 'shutdown'),
    ]);
    for (const task of ['ill', 'deaf']) expect((await inspect(nameOf(node.stateDir, task))).State.ExitCode).toBe(137);
  });

  it("reports its image's volumes, and ends a container that stays paused", async (test) => {
    const node = await newNode(test);
    const image = `127.0.0.1:9/volumes:${id}`;
    await makeImage(image, '--volume=/lost', '--volume=/scratch');
    node.start();
    await node.place('a', shell('exec sleep 600', { image, mounts: [{ type: 'tmpfs', target: '/scratch' }] }));
    await node.reaches('a', 'running');
    const hash = scheduledPayload((await node.task('a'))?.payload)?.template ?? '';
    await node.until(() => bed.berth.release(node.pool, hash)).toMatchObject({ imageVolumes: ['/lost'] });
    await docker(runtime, 'pause', nameOf(node.stateDir, 'a'));
    await node.reaches('a', 'failed', expect.stringContaining('paused'));
  });

  /** Runs the task `a`, which writes a row to an unnamed volume, and gives the function that places a restart of it. */
  async function withFirstTask(test: TestContext) {
    const node = await newNode(test);
    const agent = node.start();
    const line = `trap "until [ -e /may-end ]; do sleep 0.1; done; echo last >> /data/rows; exit" TERM; echo row >> /data/rows; cat /data/rows; sleep 600 & wait`;
    const mounts = [{ type: 'volume', target: '/data' }];
    await node.place('a', shell(line, { mounts, stopGraceSeconds: 60 }));
    await node.reaches('a', 'running');
    await node.until(() => outputOf(node.stateDir)).toBe('row\n');
    const first = scheduledPayload((await node.task('a'))?.payload) as ScheduledPayload;
    const container = nameOf(node.stateDir, 'a');
    return {
      ...{ node, agent, container },
      restart: (taskId: string, desiredState = 'running') =>
        node.place(taskId, payloadText({ ...first, restartOf: 'a' }), { slot: 1, desiredState }),
      async crash(task = 'a') {
        await docker(runtime, 'kill', nameOf(node.stateDir, task));
        await node.reaches(task, 'failed');
      },
    };
  }

  it('waits for the task whose volumes it takes over, also once Berth lets it start', async (test) => {
    const { node, container, restart, crash } = await withFirstTask(test);
    await node.stop('a');
    await restart('b', 'ready');
    const recordOfB = () => readRecords(node.stateDir).find(({ task }) => task.taskId === 'b');
    await node.until(recordOfB).toMatchObject({ volumesFrom: container });
    await restart('b');
    await node.until(recordOfB).toMatchObject({ task: { desiredState: 'running' } });
    // A task that is placed later shows that the agent has had its chance to start this one.
    await node.place('later', shell('true'), { slot: 2 });
    await node.reaches('later', 'complete');
    await docker(runtime, 'exec', container, 'touch', '/may-end');
    await node.reaches('b', 'running');
    await node.until(() => outputOf(node.stateDir)).toBe('row\nlast\nrow\n');
    await crash('b');
  });

  it('keeps the volumes through six rejected tasks', async (test) => {
    const { node, agent, restart, crash } = await withFirstTask(test);
    await crash();
    await agent.stop();
    // Only the command line can be made to fail, so the rejections come from that driver.
    const refusing = node.start({
      runtime: wrapped(node.dir, `[ "$1" = create ] && echo full >&2 && exit 1\n${NO_DIAL}`),
    });
    for (const task of 'bcdefg') {
      await restart(task);
      await node.reaches(task, 'rejected', 'full');
    }
    await refusing.stop();
    wrapped(node.dir, prelude);
    node.start();
    await restart('h');
    await node.reaches('h', 'running');
    await node.until(() => outputOf(node.stateDir)).toBe('row\nrow\n');
    await crash('h');
  });

  it.for<[string, string[]?]>([
    ['was pruned'],
    ['has another image', [OTHER_IMAGE]],
    ["has an older agent's tmpfs", ['--mount=type=tmpfs,target=/t', IMAGE]],
  ])('starts from its image and says so if the earlier container %s', async ([, standIn], test) => {
    const { node, container, restart, crash } = await withFirstTask(test);
    await crash();
    await docker(runtime, 'rm', '--volumes', container);
    if (standIn) await docker(runtime, 'create', `--name=${container}`, ...standIn, 'true');
    await restart('b');
    await node.reaches('b', 'running', expect.stringContaining('it had to start without the unnamed volumes'));
    await crash('b');
  });

  it('adopts by name, also without its state, and starts no container again', async (test) => {
    const node = await newNode(test);
    const first = node.start();
    const ids = ['stays', 'exits', 'vanishes'];
    for (const task of ids) await node.place(task, shell('echo started; exec sleep 600'));
    for (const task of ids) await node.reaches(task, 'running');
    await first.stop();
    await docker(runtime, 'kill', nameOf(node.stateDir, 'exits'));
    await docker(runtime, 'rm', '--force', nameOf(node.stateDir, 'vanishes'));
    rmSync(node.stateDir, { recursive: true });
    node.start();
    await node.reaches('exits', 'failed', 'exit status 137');
    await node.reaches('vanishes', 'shutdown', expect.stringContaining('disappeared'));
    for (const slot of ['web#1', 'web#2']) await node.until(() => outputOf(node.stateDir, slot)).toBe('started\n');
    expect((await inspect(nameOf(node.stateDir, 'stays'))).State.Running).toBe(true);
  });

  it('reports a runtime that does not answer, and concludes nothing about its tasks', async (test) => {
    const node = await newNode(test);
    const away = join(node.dir, 'away');
    const label = async () => (await bed.berth.node(node.pool, 'n1')).profile?.labels?.['berth.driver.container'];
    node.start();
    const healthcheck = { command: ['true'], intervalSeconds: 0.5, retries: 1 };
    await node.place('a', shell('exec sleep 600', { healthcheck }));
    await node.reaches('a', 'running');
    writeFileSync(away, '');
    await node.until(label).toBe('unresponsive');
    await node.place('b', shell('true'));
    expect(node.lines).toContain('cannot inspect each container, trying again: away');
    rmSync(away);
    await node.until(label).toBe('true');
    await node.reaches('b', 'complete');
    expect(await node.task('a')).toMatchObject({ state: 'running' });
  });
});
