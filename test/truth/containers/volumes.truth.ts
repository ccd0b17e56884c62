import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, it, type TestContext } from 'vitest';
import { docker, IMAGE } from '../../../bench/dockerd.ts';
import { type Engine, startEngine } from '../../../local/engine.ts';
import { exists, makeImage, NO_DIAL, runtime } from './docker.ts';
import { addRow, startStack, words } from './volumes-bed.ts';

/** What becomes of a service's data, with the command, the scheduler, an agent and Docker together. */

const DB = '127.0.0.1:9/with-volume:1';
let engine: Engine;
let stacks = 0;
beforeAll(async () => {
  [engine] = await Promise.all([startEngine({ scheduler: true }), makeImage(DB, '--volume=/lib/db')]);
});
afterAll(() => engine.stop());

/** The commands that the manual's backup and restore run on the node. */
function manualCommands(volume: string): string[] {
  const page = readFileSync('docs/services/volumes.md', 'utf8');
  return [...page.matchAll(/^# On the node, once .*\n([\s\S]*?)^berth /gm)].map(([, lines = '']) =>
    lines.replaceAll('shop_data', volume).replaceAll('busybox', IMAGE),
  );
}

describe.concurrent.each([
  { how: 'the Engine API', prelude: '' },
  { how: 'a command that lacks dial-stdio', prelude: NO_DIAL },
])('with $how', ({ prelude }) => {
  const newStack = (test: TestContext) => startStack(engine, `volumes${stacks++}`, prelude, test);

  it('unnamed volumes survive a crash and failed starts, and go with their service', async (test) => {
    const { apply, service, starts, crash, volumesOf, remove } = await newStack(test);
    const line = `cat /setting; ${addRow('/lib/db')}; ${addRow('/cache')}; [ $(wc -l < /cache/rows) != 2 ]`;
    const fields = { volumes: ['/cache'], tmpfs: ['/scratch'], configs: [{ source: 'setting', target: '/setting' }] };
    await apply({ db: service('db', DB, line, fields) }, { configs: { setting: { content: 'rows ' } } });
    await starts('db', 1);
    const volumes = await volumesOf('db');
    await crash('db');
    test.expect(await starts('db', 3)).toEqual(['rows 1 1', 'rows 2 2', 'rows 3 3']);
    await remove('db');
    test.expect(await Promise.all(volumes.map((name) => exists('volume', name)))).toEqual([false, false]);
  });

  it("a VOLUME below a named volume is listed, and survives an update and the manual's restore", async (test) => {
    const { stack, dir, apply, service, starts, berth, until, containers } = await newStack(test);
    const release = (RUN: number) =>
      apply(
        { db: service('db', DB, addRow('/lib/db'), { volumes: ['data:/lib'], environment: { RUN } }) },
        { volumes: { data: {} } },
      );
    await release(1);
    await starts('db', 1);
    await until(() => berth('volume list')).toContain(`${stack}_data.db.1`);
    await berth(`service scale ${stack}_db --replicas=0 --detach`);
    await until(() => containers('db')).toEqual([]);
    const [backup, restore] = manualCommands(`${stack}_data`);
    const loss = `docker run --rm -v ${stack}_data.db.1:/data ${IMAGE} rm /data/rows`;
    const env = { PATH: `${dir}:${process.env.PATH}` };
    await promisify(execFile)('sh', ['-ec', [backup, loss, restore].join('\n')], { cwd: dir, env });
    await release(2);
    test.expect(await starts('db', 2)).toEqual(['1', '2']);
  });

  it('a stale lock is reported with its cure, which works', async (test) => {
    const { stack, apply, service, starts, crash, berth, until, messages, lines } = await newStack(test);
    await apply({ web: service('web', DB, 'mkdir /lib/db/pid && echo runs || ! echo locked') });
    await starts('web', 1);
    await crash('web');
    test.expect(await starts('web', 3)).toEqual(['runs', 'locked', 'locked']);
    await until(() => messages('web')).toContain(`berth service restart ${stack}_web`);
    await berth(`service restart ${stack}_web --detach`);
    await until(() => lines('web').at(-1)).toBe('runs');
  });

  it('a first start that never became healthy leaves no files, and neither does a try of a job', async (test) => {
    const { apply, service, starts } = await newStack(test);
    const line = `${addRow('/lib/db')}; false`;
    const deploy = {
      mode: 'replicated-job',
      restart_policy: { condition: 'on-failure', delay: '0s', max_attempts: 1 },
    };
    await apply({
      db: service('db', DB, line, { healthcheck: { test: ['CMD', 'false'], start_period: '1m' } }),
      job: service('job', DB, line, { deploy }),
    });
    for (const name of ['db', 'job']) test.expect(await starts(name, 2)).toEqual(['1', '1']);
  });

  it('each release serves the files of its own image', async (test) => {
    const { stack, apply, service, starts } = await newStack(test);
    for (const version of [1, 2]) {
      const [image, model] = [`127.0.0.1:9/${stack}:${version}`, `model-${stack}`];
      const build = `mkdir -p /site /app/modules; echo ${version} | tee /site/v /app/modules/v`;
      await docker(runtime, 'run', `--name=${model}`, '--network=none', IMAGE, 'sh', '-c', build);
      await docker(runtime, 'commit', '--change=VOLUME /site', model, image);
      await docker(runtime, 'rm', model);
      const web = service('web', image, 'cat /site/v /app/modules/v', { volumes: ['app:/app', '/app/modules'] });
      await apply({ web }, { volumes: { app: {} } });
      test.expect((await starts('web', version)).at(-1)).toBe(`${version} ${version}`);
    }
  });

  it('replicas and the two tasks of an update share no volume of their image', async (test) => {
    const { apply, service, starts } = await newStack(test);
    const lock = 'mkdir /lib/db/lock && echo alone || echo shared';
    const pair = service('pair', DB, lock, { volumes: ['lib:/lib'], deploy: { replicas: 2 } });
    for (const RUN of [1, 2]) {
      const deploy = { update_config: { order: 'start-first', monitor: '0s' } };
      await apply({ pair, web: service('web', DB, lock, { deploy, environment: { RUN } }) }, { volumes: { lib: {} } });
      await starts('web', RUN);
    }
    for (const name of ['pair', 'web']) test.expect(await starts(name, 2)).toEqual(['alone', 'alone']);
  });

  it('no clean-up removes a volume that is mounted by name, also if Docker made it without one', async (test) => {
    const { stack, apply, service, starts, volumesOf, remove } = await newStack(test);
    const unused = await docker(runtime, 'volume', 'create');
    const dotted = service('dotted', DB, 'echo runs', { volumes: ['own:/srv/../lib/db'] });
    await apply({ db: service('db', DB, addRow('/lib/db')), dotted }, { volumes: { own: {} } });
    await Promise.all([starts('db', 1), starts('dotted', 1)]);
    const [saved] = await volumesOf('db');
    const db = service('db', DB, addRow('/lib/db'), { volumes: ['saved:/lib/db'] });
    await apply({ db, dotted }, { volumes: { own: {}, saved: { external: true, name: saved } } });
    test.expect(await starts('db', 2)).toEqual(['1', '2']);
    await Promise.all([remove('db'), remove('dotted')]);
    test
      .expect(await words('volume', 'ls', '--quiet'))
      .toEqual(test.expect.arrayContaining([saved, unused, `${stack}_own`]));
  });

  it('a node rejects a task whose external volume it lacks, unless the service is movable or global', async (test) => {
    const { stack, apply, service, starts, until, messages } = await newStack(test);
    const mounting = (name: string, more = {}) =>
      service(name, IMAGE, 'echo runs', { volumes: [`${name}:/data`], ...more });
    const services = {
      db: mounting('db'),
      cache: mounting('cache', { 'x-berth': { movable: true } }),
      shipper: mounting('shipper', { deploy: { mode: 'global' } }),
    };
    const volumes = Object.keys(services).map((name) => [name, { external: true, name: `${stack}-${name}` }]);
    await apply(services, { volumes: Object.fromEntries(volumes) });
    await Promise.all([starts('cache', 1), starts('shipper', 1)]);
    await until(() => messages('db')).toContain(`this node lacks the external volume ${stack}-db`);
    test.expect(await exists('volume', `${stack}-db`)).toBe(false);
    await docker(runtime, 'volume', 'create', `${stack}-db`);
    await starts('db', 1);
  });
});
