import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { checkedServiceRef } from '../../lib/client/names.ts';
import { EndpointWatch } from '../../lib/client/services/endpoint-watch.ts';
import { type CommandOptions, type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';
import { type Behavior, plainScript, type ScriptedAgents } from '../doubles/scripted-agents.ts';

/** Stacks whose services depend on each other. Each test has its own pool with one node. */

let bed: RunningBerth;
let pool: string;
let agents: ScriptedAgents;
let migration: Behavior;
let pools = 0;
const dir = mkdtempSync(join(tmpdir(), 'berth-ordered-'));

beforeAll(async () => {
  bed = await startRunningBerth();
});
beforeEach(async () => {
  pool = `shop${++pools}`;
  migration = { exitsWith: 0 };
  agents = await bed.addPool({ pool }, 1, (command) =>
    command.startsWith('migrate') ? migration : plainScript(command),
  );
});
afterAll(async () => {
  rmSync(dir, { recursive: true });
  await bed.stop();
});

const berth = (line: string, input = '', more: CommandOptions = {}) =>
  bed.command(`${line} --pool=${pool}`, { input, ...more });

/** What the processes have done since the last call, apart from stopping. */
const noted = (): string[] => agents.journal.splice(0).filter((line) => !line.endsWith(' stops'));

/** The journal of commands of which each starts when the one before it is healthy. */
const inTurn = (...commands: string[]): string[] => commands.flatMap((one) => [`${one} starts`, `${one} is healthy`]);

function service(command: string, more: object = {}): object {
  return {
    command: command.split(' '),
    healthcheck: { test: 'true', start_period: '10m' },
    'x-berth': { driver: 'process', stop_delay: '0s' },
    deploy: { update_config: { monitor: '0s', parallelism: 0 } },
    ...more,
  };
}

describe('a stack with a migration', () => {
  function stack(version: string, web = 'web', ofMigration: object = {}): string {
    const services = {
      [web]: service(`${web} ${version}`, {
        ports: ['80'],
        depends_on: { migrate: { condition: 'service_completed_successfully' } },
      }),
      // It is no job, so it counts as running while it works.
      migrate: service(`migrate ${version}`, {
        healthcheck: undefined,
        depends_on: { db: { condition: 'service_healthy' } },
        ...ofMigration,
      }),
      db: service('db'),
    };
    return JSON.stringify({ name: 's', services });
  }

  const migrated = (version: string) => [`migrate ${version} starts`, `migrate ${version} exits with 0`];
  const fileOf = (name: string) => join(dir, `${pool}-${name}.yaml`);

  /** The servers that Traefik's file lists for a service. */
  async function servers(name = 's_web'): Promise<object[]> {
    await berth(`service endpoints ${name} --traefik ${fileOf(name)}`);
    return parse(readFileSync(fileOf(name), 'utf8')).http.services[`${name}-80`].loadBalancer.servers;
  }

  it('starts each service when the one before it is healthy or complete', async () => {
    const { status, err } = await berth('apply -f -', stack('v1'));
    expect([status, noted()]).toEqual([0, [...inTurn('db'), ...migrated('v1'), ...inTurn('web v1')]]);
    expect(err).toContain('waiting for s_db; not applied yet: s_web, s_migrate');
    const [{ port } = { port: 0 }] = await bed.berth.serviceEndpoints(pool, 's_web');
    expect(await servers()).toEqual([{ url: `http://10.0.0.1:${port}` }]);
  });

  it('does not wait out the delay of a migration that was deployed to restart', async () => {
    const looping = { deploy: { restart_policy: { condition: 'any', delay: '5m' } } };
    await berth('apply -f - --detach', stack('v1', 'web', looping));
    await bed.pass(10);
    noted();
    const { status } = await berth('apply -f -', stack('v1'));
    expect([status, noted()]).toEqual([0, migrated('v1')]);
  });

  describe('that is running', () => {
    let first: object[];
    beforeEach(async () => {
      await berth('apply -f -', stack('v1'));
      first = await servers();
      agents.journal.length = 0;
    });

    it('reads the tasks for a proxy only now and then while the pool is at rest, and at once after a change', async () => {
      const tasksByService = vi.fn(bed.berth.tasksByService);
      let index = 0;
      const snapshot = async () => ({ ...(await bed.berth.snapshot(pool)), index, wakeUps: 0 });
      const client = { connection: bed.connection, worker: { tasksByService, snapshot } };
      const watch = new EndpointWatch();
      const readsUpTo = async (seconds: number) => {
        expect(await watch.read(client, checkedServiceRef(pool, 's_web'), seconds * 1000)).toHaveLength(1);
        return tasksByService.mock.calls.length;
      };
      expect([await readsUpTo(0), await readsUpTo(59), await readsUpTo(68), await readsUpTo(69)]).toEqual([1, 2, 2, 3]);
      index++;
      expect(await readsUpTo(70)).toBe(4);
    });

    it('changes and prunes nothing that depends on a failed migration, and goes on when the same file is applied again', async () => {
      migration = { exitsWith: 1 };
      const { status, out } = await berth('apply -f - --prune --json', stack('v2', 'site'));
      expect([status, agents.journal.splice(0)]).toEqual([3, ['migrate v2 starts', 'migrate v2 exits with 1']]);
      expect(await servers()).toEqual(first);
      expect((await berth('status')).out).toContain(`Stack s of pool ${pool} is not fully applied`);
      expect(JSON.parse(out)).toMatchObject({
        notApplied: ['s_site', 's_web'],
        changes: [{ serviceId: 's_migrate' }, { serviceId: 's_db' }],
      });

      migration = { exitsWith: 0 };
      const again = await berth('apply -f - --prune', stack('v2', 'site'));
      expect([again.status, noted()]).toEqual([0, [...migrated('v2'), ...inTurn('site v2')]]);
      expect(await servers('s_site')).toHaveLength(1);
      expect((await berth('apply -f -', stack('v2', 'site'))).out).not.toMatch(/^[~+]/m);
      expect(noted()).toEqual([]);
    });

    it('lists what it has not applied when it is interrupted, and the next one does not stop its migration', async () => {
      migration = 'serves';
      const before = process.listeners('SIGINT');
      const meanwhile = async () => {
        if ((await bed.berth.serviceStatus(pool, 's_migrate')).running === 0) return;
        for (const listener of process.listeners('SIGINT')) if (!before.includes(listener)) listener('SIGINT');
      };
      expect(await berth('apply -f -', stack('v2'), { meanwhile })).toMatchObject({
        status: 1,
        err: expect.stringMatching(/not applied: s_web;.*interrupted/s),
      });
      expect(await berth('apply -f - --timeout 1', stack('v3'))).toMatchObject({
        status: 1,
        err: expect.stringContaining('the earlier run of s_migrate has not finished'),
      });
      migration = { exitsWith: 1 };
      await bed.pass(2);
      expect((await bed.berth.serviceStatus(pool, 's_migrate')).condition).toMatch(/failing|paused/);
      expect([agents.journal, await servers()]).toEqual([['migrate v2 starts', 'migrate v2 exits with 1'], first]);
    });

    it("empties Traefik's file of a service that is pruned, and overwrites no other file", async () => {
      await berth('apply -f - --prune', stack('v1', 'site'));
      await bed.pass(2);
      const file = fileOf('s_web');
      expect(await berth(`service endpoints s_web --traefik ${file}`)).toMatchObject({ status: 1 });
      expect(parse(readFileSync(file, 'utf8'))).toBeNull();
      expect(await berth(`service endpoints s_site --traefik ${file}`)).toMatchObject({
        status: 2,
        err: expect.stringContaining('would be overwritten'),
      });
    });
  });
});

it("does not take somebody else's release of a service for the one that it waits for", async () => {
  const apply = (services: object, more: CommandOptions = {}) =>
    berth('apply -f - --json', JSON.stringify({ name: 'r', services }), more);
  const web = service('web', { depends_on: { db: { condition: 'service_healthy' } } });
  let theirs: number | undefined;
  const meanwhile = async () => {
    if (agents.journal.includes('hang starts')) theirs ??= (await apply({ db: service('db') })).status;
  };
  const ours = await apply({ db: service('hang'), web }, { meanwhile });
  expect([theirs, JSON.parse(ours.out)]).toMatchObject([0, { notApplied: ['r_web'] }]);
});

describe('a service behind two proxies', () => {
  const ADVICE = /run: berth service restart \w+/g;
  const BAD = 'exit 1';

  /** `edge` asks for a restart after `proxy`, and that after `web`, which runs `command`. */
  function proxied(command: string): string {
    const behind = (own: string, first?: string) =>
      service(own, {
        deploy: {
          update_config: { monitor: '0s', failure_action: 'rollback' },
          rollback_config: { monitor: '0s' },
          restart_policy: { delay: '0s' },
        },
        depends_on: first && { [first]: { condition: 'service_healthy', restart: true } },
      });
    const services = { web: behind(command), proxy: behind('proxy', 'web'), edge: behind('edge', 'proxy') };
    return JSON.stringify({ name: 'p', services });
  }

  /** What has become of the commands that work. */
  const restarted = (): string[] => noted().filter((line) => !line.startsWith(BAD));

  beforeEach(async () => {
    await berth('apply -f -', proxied('v1'));
    expect(noted()).toEqual(inTurn('v1', 'proxy', 'edge'));
  });

  it('restarts what asks for it after a dependency, also if the release was interrupted, and nothing for an unchanged file', async () => {
    const { changes } = JSON.parse((await berth('apply -f - --dry-run --json', proxied('v2'))).out);
    expect(changes).toMatchObject([{ replacesTasks: true }, { restarts: true }, { restarts: true }]);
    expect((await berth('apply -f - --timeout 0', proxied('v2'))).err).toContain('not applied: p_proxy, p_edge');
    expect([(await berth('apply -f -', proxied('v2'))).status, noted()]).toEqual([0, inTurn('v2', 'proxy', 'edge')]);
    expect([(await berth('apply -f -', proxied('v2'))).status, noted()]).toEqual([0, []]);
  });

  it('restarts a proxy after the service behind it has rolled back to new tasks', async () => {
    const { status } = await berth('apply -f -', proxied(BAD));
    expect([status, restarted()]).toEqual([3, inTurn('v1', 'proxy', 'edge')]);
  });

  it('says that a paused update leaves a proxy with old addresses, and how to mend both', async () => {
    const { err } = await berth('apply -f - --force', proxied(BAD).replace('"rollback"', '"pause"'));
    expect(err).toContain(`and restart p_proxy, run: berth service rollback p_web --pool ${pool}`);
    expect([(await berth('service rollback p_web')).status, restarted()]).toEqual([0, inTurn('v1', 'proxy', 'edge')]);
  });

  it('names the restart that --detach leaves out, for which the next apply makes up', async () => {
    const { err } = await berth('apply -f - --detach', proxied('v2'));
    expect(err.match(ADVICE)).toEqual(['run: berth service restart p_proxy']);
    expect([(await berth('apply -f -', proxied('v2'))).status, noted()]).toEqual([0, inTurn('v2', 'proxy', 'edge')]);
  });

  it('restarts dependents with a service for as long as the file asks for it', async () => {
    for (const [restart, started] of [
      [false, inTurn('proxy')],
      [true, inTurn('proxy', 'edge')],
    ]) {
      const { out } = await berth('apply -f -', proxied('v1').replaceAll('"restart":true', `"restart":${restart}`));
      expect(out).not.toMatch(/^~/m);
      expect([(await berth('service restart p_proxy')).err.match(ADVICE), noted()]).toEqual([null, started]);
    }
  });

  it('restarts dependents for a program, after the service itself', async () => {
    await bed.berth.restartService(pool, 'p_web');
    const { services, notRestarted } = await bed.berth.restartDependents(pool, 'p_web');
    expect([services.length, notRestarted, noted()]).toEqual([3, [], inTurn('v1', 'proxy', 'edge')]);
  });

  it('only names the restart if the service has no tasks, is scaled, or is not waited for', async () => {
    await berth('service scale p_web --replicas 0');
    expect((await bed.berth.restartDependents(pool, 'p_web')).notRestarted).toEqual(['p_proxy', 'p_edge']);
    for (const line of ['restart p_web', 'restart p_web --detach', 'scale p_web --replicas 1']) {
      expect((await berth(`service ${line}`)).err.match(ADVICE)).toEqual(['run: berth service restart p_proxy']);
    }
    expect(noted()).toEqual(inTurn('v1'));
  });
});

it('releases in order for a program, and rejects dependencies that can never be met', async () => {
  const services = ['a', 'b'].map((serviceId) => ({ serviceId, replicas: 0, template: { image: 'i' } }));
  const kinds = new Set<string>();
  const release = (on: string) =>
    bed.berth.apply(pool, services, {
      inOrder: {
        dependencies: [{ serviceId: 'a', on, until: 'healthy', isRequired: true }],
        onProgress: ({ kind }) => kinds.add(kind),
      },
    });
  for (const on of ['a', 'c']) await expect(release(on)).rejects.toMatchObject({ name: 'InvalidInputError' });
  expect(await release('b')).toMatchObject({ notApplied: [], services: [{ serviceId: 'a' }, { serviceId: 'b' }] });
  expect([...kinds]).toEqual(['planned', 'waiting', 'status']);
});
