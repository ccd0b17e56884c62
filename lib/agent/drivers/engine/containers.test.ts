import { PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { EngineConnection } from './connection.ts';
import { Containers } from './containers.ts';

/** What is known of a running container after these events and its exit with 137, without another request. */
async function exitAfter(earlier: readonly [string, string?][], PortBindings: object): Promise<unknown> {
  const events = new PassThrough();
  const running = { Id: '1', State: { Status: 'running' }, Config: { Labels: {} }, HostConfig: { PortBindings } };
  const json = async (_method: string, path: string) => (path === '/containers/a/json' ? running : []);
  const engine = { greet: async () => undefined, open: async () => events, json };
  const containers = new Containers(engine as unknown as EngineConnection, 'a=b', () => undefined);
  await containers.daemon();
  containers.noteChange('a');
  await containers.update('a');
  for (const [Action, signal] of [...earlier, ['die']]) {
    events.write(`${JSON.stringify({ Action, Actor: { Attributes: { name: 'a', signal, exitCode: '137' } } })}\n`);
  }
  await turn();
  return containers.isCurrent('a') ? containers.lastSeen('a')?.exit?.status : 'to be inspected';
}

it.each<[string, [string, string?][], object, unknown]>([
  ['has crashed', [], {}, 137],
  ['was killed', [['kill', '9']], {}, 137],
  ['may have been stopped by a daemon that shuts down', [['kill', '15']], {}, 'to be inspected'],
  ['has run out of memory', [['oom']], {}, 'to be inspected'],
  ['still holds a port', [], { '80/tcp': [] }, 'to be inspected'],
])('the exit of a container that %s', async (_what, earlier, ports, expected) => {
  expect(await exitAfter(earlier, ports)).toBe(expected);
});
