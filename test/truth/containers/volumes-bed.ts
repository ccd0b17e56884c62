import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'vitest';
import { docker } from '../../../bench/dockerd.ts';
import { runAgent } from '../../../lib/agent/run-agent.ts';
import { connect } from '../../../lib/client/index.ts';
import type { Engine } from '../../../local/engine.ts';
import { berthCommand } from '../../support/command.ts';
import { runtime, wrapped } from './docker.ts';

export const words = async (...args: string[]): Promise<string[]> =>
  (await docker(runtime, ...args)).split(/\s+/).filter(Boolean);

/** A line of shell that adds a row to `dir`, and prints how many there are. */
export const addRow = (dir: string): string => `mkdir -p ${dir}; echo row >> ${dir}/rows; wc -l < ${dir}/rows`;

interface ServiceFields {
  readonly volumes?: readonly string[];
  readonly deploy?: object;
  /** What the task does when it gets SIGTERM. */
  readonly onStop?: string;
  readonly [key: string]: unknown;
}

/** A pool with one agent, whose Docker command runs `prelude` first. The pool and its stack are both called `stack`. */
export async function startStack(
  engine: Engine,
  stack: string,
  prelude: string,
  { expect, onTestFinished }: TestContext,
) {
  const dir = mkdtempSync(join(tmpdir(), 'berth-volumes-'));
  const out = join(dir, 'out');
  mkdirSync(out);
  const run = async (...args: string[]): Promise<string> => {
    const { status, out, err } = await berthCommand(engine.env, args);
    expect(status, `berth ${args.join(' ')}\n${out}${err}`).toBe(0);
    return out;
  };
  const berth = (line: string): Promise<string> => run(...line.split(' '), `--pool=${stack}`);
  await run('pool', 'set', stack, '--create', '--shards=1');
  const [client, ended] = [connect({ env: engine.env }), new AbortController()];
  const done = runAgent({
    ...{ berth: client, pool: stack, node: 'n1', stateDir: join(dir, 'state'), runtime: wrapped(dir, prelude) },
    ...{ allowMounts: [out], endTasks: true, signal: ended.signal, log: () => undefined },
  });
  onTestFinished(async () => {
    ended.abort();
    await done;
    client.close();
    rmSync(dir, { recursive: true });
  });
  const until = <T>(read: () => T) => expect.poll(read);
  await until(async () => (await client.snapshot(stack)).nodes).toHaveLength(1);
  const lines = (name: string): string[] =>
    existsSync(join(out, name)) ? readFileSync(join(out, name), 'utf8').split('\n').filter(Boolean) : [];
  const containers = (name: string, ...options: string[]): Promise<string[]> =>
    words('ps', '--quiet', `--filter=name=berth-${stack}_${name}`, ...options);
  return {
    ...{ stack, dir, berth, until, lines, containers },
    /** A service that appends what `line` prints to `lines(name)`. It fails if `line` does, and otherwise runs on. */
    service(
      name: string,
      image: string,
      line: string,
      { volumes = [], deploy, onStop = ':', ...rest }: ServiceFields = {},
    ) {
      const script = `trap "${onStop}; exit 0" TERM; seen=$(${line}); status=$?; echo $seen >> /out/${name}; [ $status = 0 ] || exit 1; sleep 600 & wait`;
      return {
        ...{ image, command: ['sh', '-c', script.replaceAll('$', '$$$$')] },
        volumes: [`${out}:/out`, ...volumes],
        deploy: { restart_policy: { condition: 'any', delay: '0s' }, update_config: { monitor: '0s' }, ...deploy },
        ...rest,
      };
    },
    async apply(services: object, sections: object = {}): Promise<void> {
      writeFileSync(join(dir, 'compose.yaml'), JSON.stringify({ name: stack, services, ...sections }));
      await berth(`apply --detach -f ${dir}/compose.yaml`);
    },
    /** Waits until the service has started `count` times, and returns what those tasks have printed. */
    async starts(name: string, count: number): Promise<string[]> {
      await until(() => lines(name).length).toBeGreaterThanOrEqual(count);
      return lines(name).slice(0, count);
    },
    /** The messages of the service's tasks. */
    messages: async (name: string): Promise<string> =>
      (await client.tasksByService(stack, `${stack}_${name}`)).tasks.map(({ message }) => message).join('\n'),
    crash: async (name: string): Promise<string> => docker(runtime, 'kill', ...(await containers(name))),
    /** The names of the volumes of the service's running containers. */
    volumesOf: async (name: string): Promise<string[]> =>
      words('inspect', '--format={{range .Mounts}}{{.Name}} {{end}}', ...(await containers(name))),
    async remove(name: string): Promise<void> {
      await berth(`service remove ${stack}_${name}`);
      await until(() => containers(name, '--all')).toEqual([]);
    },
  };
}
