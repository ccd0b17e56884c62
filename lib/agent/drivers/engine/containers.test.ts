import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { EngineConnection } from './connection.ts';
import { Containers } from './containers.ts';

/** Sends these events about a running container, which exits with `exitCode`. */
async function containersAfter(heard: readonly [string, string?][], PortBindings: object, exitCode: number) {
  const events = new PassThrough();
  const running = { Id: '1', State: { Status: 'running' }, Config: { Labels: {} }, HostConfig: { PortBindings } };
  const json = async (_method: string, path: string) => (path === '/containers/a/json' ? running : []);
  const engine = { negotiateVersion: async () => undefined, open: async () => events, json };
  const containers = new Containers(engine as unknown as EngineConnection, 'a=b', () => undefined);
  await containers.daemon();
  containers.noteChange('a');
  await containers.update('a');
  for (const [Action, signal] of heard) {
    events.write(
      `${JSON.stringify({ Action, Actor: { Attributes: { name: 'a', signal, exitCode: `${exitCode}` } } })}\n`,
    );
  }
  await turn();
  Object.assign(running.State, { Status: 'exited', ExitCode: exitCode });
  return containers;
}

/** What is known of the container after these events and its exit, without another request. */
async function exitAfter(earlier: readonly [string, string?][], ports: object, exitCode: number): Promise<unknown> {
  const containers = await containersAfter([...earlier, ['die']], ports, exitCode);
  return containers.isCurrent('a') ? containers.lastSeen('a')?.exit?.status : 'to be inspected';
}

it.each<[string, [string, string?][], object, number, unknown]>([
  ['has crashed', [], {}, 1, 1],
  ['was killed', [['kill', '9']], {}, 137, 137],
  ['was killed, but not through Docker', [], {}, 137, 'to be inspected'],
  ['may have been stopped by a daemon that shuts down', [['kill', '15']], {}, 137, 'to be inspected'],
  ['has run out of memory', [['oom']], {}, 1, 'to be inspected'],
  ['still holds a port', [], { '80/tcp': [] }, 1, 'to be inspected'],
])(
  "an exit status is taken from Docker's event unless the container must be inspected: the container %s",
  async (_what, earlier, ports, exitCode, expected) => {
    expect(await exitAfter(earlier, ports, exitCode)).toBe(expected);
  },
);

it('a container is reported as out of memory even if the OOM event arrives after its exit', async () => {
  const containers = await containersAfter([['die'], ['oom']], {}, 137);
  await containers.update('a');
  expect(containers.lastSeen('a')?.exit).toMatchObject({ status: 137, isOutOfMemory: true });
});
