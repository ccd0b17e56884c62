import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { startWebPool, type WebPool } from '../../demo/services/web-pool.ts';
import { openConnection } from '../../lib/client/connection.ts';
import { checkedServiceRef } from '../../lib/client/names.ts';
import { EndpointWatch } from '../../lib/client/services/endpoint-watch.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { berthCommand } from '../support/command.ts';

/** A stack of real processes on one node, which note in a file what has run. The tests build on each other. */

let engine: Engine;
let pool: WebPool;
const dir = mkdtempSync(join(tmpdir(), 'berth-ordered-'));
beforeAll(async () => {
  engine = await startEngine({ scheduler: true });
  pool = await startWebPool(engine, { pool: 'shop', shards: 1 }, 1);
});
afterAll(async () => {
  await pool?.stop();
  await engine?.stop();
  rmSync(dir, { recursive: true });
});

const berth = (line: string, input = '') => berthCommand(engine.env, [...line.split(' '), '--pool=shop'], input);
const [journal, broken, held] = [join(dir, 'journal'), join(dir, 'broken'), join(dir, 'held')];

/** The lines that have been noted since the last call. */
function noted(): string[] {
  const lines = existsSync(journal) ? readFileSync(journal, 'utf8').trim().split('\n') : [];
  rmSync(journal, { force: true });
  return lines;
}

function stack(version: string, web = 'web'): string {
  const shell = (line: string, more: object) => ({
    command: ['sh', '-c', line],
    'x-berth': { driver: 'process', stop_delay: '0s' },
    deploy: { update_config: { monitor: '0s', parallelism: 0 } },
    ...more,
  });
  const server = `require('http').createServer((_, r) => r.end('${version}')).listen(process.env.BERTH_PORT_80, process.env.BERTH_ADDRESS)`;
  const services = {
    [web]: shell(`echo ${web} ${version} >> ${journal}; exec ${process.execPath} -e "${server}"`, {
      ports: ['80'],
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    }),
    // It is no job, so it counts as running while it works.
    migrate: shell(
      `while [ -e ${held} ]; do sleep 0.1; done; sleep 0.5; [ ! -e ${broken} ] && echo migrate ${version} >> ${journal}`,
      {
        restart: 'no',
        depends_on: { db: { condition: 'service_healthy' } },
      },
    ),
    db: shell(`sleep 0.5; echo db >> ${journal}; touch ${dir}/up; exec sleep 600`, {
      healthcheck: { test: `[ -e ${dir}/up ]`, start_period: '10m', start_interval: '100ms' },
    }),
  };
  return JSON.stringify({ name: 's', services });
}

async function served(service = 's_web'): Promise<string[]> {
  const file = join(dir, `${service}.yaml`);
  await berth(`service endpoints ${service} --traefik ${file}`);
  const { servers } = parse(readFileSync(file, 'utf8')).http.services[`${service}-80`].loadBalancer;
  return Promise.all(servers.map(async ({ url }: { url: string }) => (await fetch(url)).text()));
}

it('starts each service when the one before it is healthy or complete', async () => {
  await expect.poll(async () => (await pool.berth.snapshot('shop')).nodes.length).toBe(1);
  const { status, err } = await berth('apply -f -', stack('v1'));
  await expect.poll(served).toEqual(['v1']);
  expect([status, noted()]).toEqual([0, ['db', 'migrate v1', 'web v1']]);
  expect(err).toContain('waiting for s_db; not applied yet: s_web, s_migrate');
});

it('reads the tasks for a proxy only now and then while the pool is at rest, and at once after a change', async () => {
  const tasksByService = vi.fn(pool.berth.tasksByService);
  let index = 0;
  const snapshot = async () => ({ ...(await pool.berth.snapshot('shop')), index, wakeUps: 0 });
  const client = { connection: openConnection({ env: engine.env }), worker: { tasksByService, snapshot } };
  const watch = new EndpointWatch();
  const readsUpTo = async (seconds: number) => {
    expect(await watch.read(client, checkedServiceRef('shop', 's_web'), seconds * 1000)).toHaveLength(1);
    return tasksByService.mock.calls.length;
  };
  expect([await readsUpTo(0), await readsUpTo(59), await readsUpTo(68), await readsUpTo(69)]).toEqual([1, 2, 2, 3]);
  index++;
  expect(await readsUpTo(70)).toBe(4);
});

it('changes and prunes nothing that depends on a failed migration', async () => {
  writeFileSync(broken, '');
  const { status, out } = await berth('apply -f - --prune --json', stack('v2', 'site'));
  expect([status, noted(), await served()]).toEqual([3, [], ['v1']]);
  expect((await berth('status')).out).toContain('Stack s of pool shop is not fully applied');
  expect(JSON.parse(out)).toMatchObject({
    notApplied: ['s_site', 's_web'],
    changes: [{ serviceId: 's_migrate' }, { serviceId: 's_db' }],
  });
});

it('lists what it has not applied when it is interrupted, and the next one does not stop its migration', async () => {
  rmSync(broken);
  writeFileSync(held, '');
  const before = process.listeners('SIGINT');
  const applying = berth('apply -f -', stack('v3'));
  await expect.poll(async () => (await pool.berth.serviceStatus('shop', 's_migrate')).running).toBe(1);
  for (const listener of process.listeners('SIGINT')) if (!before.includes(listener)) listener('SIGINT');
  expect(await applying).toMatchObject({ status: 1, err: expect.stringMatching(/not applied: s_web;.*interrupted/s) });
  const next = await berth('apply -f - --timeout 1', stack('v4'));
  expect(next).toMatchObject({
    status: 1,
    err: expect.stringContaining('the earlier run of s_migrate has not finished'),
  });
  writeFileSync(broken, '');
  rmSync(held);
  await expect
    .poll(async () => (await pool.berth.serviceStatus('shop', 's_migrate')).condition)
    .toMatch(/failing|paused/);
  expect([noted(), await served()]).toEqual([[], ['v1']]);
});

it('runs a failed migration again when the same file is applied, and then goes on', async () => {
  rmSync(broken);
  const { status } = await berth('apply -f - --prune', stack('v3', 'site'));
  await expect.poll(() => served('s_site')).toEqual(['v3']);
  expect([status, noted()]).toEqual([0, ['migrate v3', 'site v3']]);
  expect((await berth('apply -f -', stack('v3', 'site'))).out).not.toMatch(/^[~+]/m);
  expect(noted()).toEqual([]);
});

it("empties Traefik's file of a service that is gone, and overwrites no other file", async () => {
  const file = join(dir, 's_web.yaml');
  await expect.poll(async () => (await berth(`service endpoints s_web --traefik ${file}`)).status).toBe(1);
  expect(parse(readFileSync(file, 'utf8'))).toBeNull();
  expect(await berth(`service endpoints s_site --traefik ${file}`)).toMatchObject({
    status: 2,
    err: expect.stringContaining('would be overwritten'),
  });
});

it("does not take somebody else's release of a service for the one that it waits for", async () => {
  const service = (test: string, more = {}) => ({
    command: ['sleep', '600'],
    healthcheck: { test, start_period: '10m', start_interval: '100ms' },
    'x-berth': { driver: 'process', stop_delay: '0s' },
    deploy: { update_config: { monitor: '0s' } },
    ...more,
  });
  const apply = (services: object) => berth('apply -f - --json', JSON.stringify({ name: 'r', services }));
  const web = service('true', { depends_on: { db: { condition: 'service_healthy' } } });
  const ours = apply({ db: service('false'), web });
  await expect.poll(async () => (await pool.berth.tasksByService('shop', 'r_db')).tasks.length).toBe(1);
  expect((await apply({ db: service('true') })).status).toBe(0);
  expect(JSON.parse((await ours).out)).toMatchObject({ notApplied: ['r_web'] });
});

/** `edge` asks for a restart after `proxy`, and that after `web`, which fails in the version `bad`. */
function proxied(version: string): string {
  const service = (name: string, first?: string) => ({
    command: ['sh', '-c', `[ ${name} != bad ] && echo ${name} >> ${journal} && touch up && exec sleep 600`],
    healthcheck: { test: '[ -e up ]', start_period: '10m', start_interval: '100ms' },
    'x-berth': { driver: 'process' },
    deploy: {
      update_config: { monitor: '0s', failure_action: 'rollback' },
      rollback_config: { monitor: '0s' },
      restart_policy: { delay: '0s' },
    },
    depends_on: first && { [first]: { condition: 'service_healthy', restart: true } },
  });
  const services = { web: service(version), proxy: service('proxy', 'web'), edge: service('edge', 'proxy') };
  return JSON.stringify({ name: 'p', services });
}

it('restarts what asks for it after a dependency, also if the release was interrupted, and nothing for an unchanged file', async () => {
  await berth('apply -f -', proxied('v1'));
  expect(noted()).toEqual(['v1', 'proxy', 'edge']);
  const { changes } = JSON.parse((await berth('apply -f - --dry-run --json', proxied('v2'))).out);
  expect(changes).toMatchObject([{ replacesTasks: true }, { restarts: true }, { restarts: true }]);
  expect((await berth('apply -f - --timeout 0', proxied('v2'))).err).toContain('not applied: p_proxy, p_edge');
  expect([(await berth('apply -f -', proxied('v2'))).status, noted()]).toEqual([0, ['v2', 'proxy', 'edge']]);
  expect([(await berth('apply -f -', proxied('v2'))).status, noted()]).toEqual([0, []]);
});

it('restarts a proxy after the service behind it has rolled back to new tasks', async () => {
  expect([(await berth('apply -f -', proxied('bad'))).status, noted()]).toEqual([3, ['v2', 'proxy', 'edge']]);
});

it('says that a paused update leaves a proxy with old addresses, and how to mend both', async () => {
  const { err } = await berth('apply -f - --force', proxied('bad').replace('"rollback"', '"pause"'));
  expect(err).toContain('and restart p_proxy, run: berth service rollback p_web --pool shop');
  expect([(await berth('service rollback p_web')).status, noted()]).toEqual([0, ['v2', 'proxy', 'edge']]);
});

const ADVICE = /run: berth service restart \w+/g;

it('names the restart that --detach leaves out, for which the next apply makes up', async () => {
  const { err } = await berth('apply -f - --detach', proxied('v3'));
  expect(err.match(ADVICE)).toEqual(['run: berth service restart p_proxy']);
  expect([(await berth('apply -f -', proxied('v3'))).status, noted()]).toEqual([0, ['v3', 'proxy', 'edge']]);
});

it('restarts dependents with a service for as long as the file asks for it', async () => {
  for (const [restart, started] of [
    [false, ['proxy']],
    [true, ['proxy', 'edge']],
  ]) {
    const { out } = await berth('apply -f -', proxied('v3').replaceAll('"restart":true', `"restart":${restart}`));
    expect(out).not.toMatch(/^~/m);
    expect([(await berth('service restart p_proxy')).err.match(ADVICE), noted()]).toEqual([null, started]);
  }
});

it('restarts dependents for a program, after the service itself', async () => {
  await pool.berth.restartService('shop', 'p_web');
  const { services, notRestarted } = await pool.berth.restartDependents('shop', 'p_web');
  expect([services.length, notRestarted, noted()]).toEqual([3, [], ['v3', 'proxy', 'edge']]);
});

it('only names the restart if the service has no tasks, is scaled, or is not waited for', async () => {
  await berth('service scale p_web --replicas 0');
  expect((await pool.berth.restartDependents('shop', 'p_web')).notRestarted).toEqual(['p_proxy', 'p_edge']);
  for (const line of ['restart p_web', 'restart p_web --detach', 'scale p_web --replicas 1']) {
    expect((await berth(`service ${line}`)).err.match(ADVICE)).toEqual(['run: berth service restart p_proxy']);
  }
  expect(noted()).toEqual(['v3']);
});

it('releases in order for a program, and rejects dependencies that can never be met', async () => {
  const services = ['a', 'b'].map((serviceId) => ({ serviceId, replicas: 0, template: { image: 'i' } }));
  const kinds = new Set<string>();
  const release = (on: string) =>
    pool.berth.apply('shop', services, {
      inOrder: {
        dependencies: [{ serviceId: 'a', on, until: 'healthy', isRequired: true }],
        onProgress: ({ kind }) => kinds.add(kind),
      },
    });
  for (const on of ['a', 'c']) await expect(release(on)).rejects.toMatchObject({ name: 'InvalidInputError' });
  expect(await release('b')).toMatchObject({ notApplied: [], services: [{ serviceId: 'a' }, { serviceId: 'b' }] });
  expect([...kinds]).toEqual(['planned', 'waiting', 'status']);
});
