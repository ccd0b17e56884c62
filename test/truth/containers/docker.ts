import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { docker, IMAGE } from '../../../bench/dockerd.ts';

/** The command of the daemon that all tests of this part share. */
export const runtime = process.env.TRUTH_DOCKER as string;

export const shell = (line: string, rest = {}) => ({
  image: IMAGE,
  command: ['sh', '-c', line],
  stopGraceSeconds: 1,
  ...rest,
});
export const SERVE = 'echo hello > /tmp/index.html; exec httpd -f -p 80 -h /tmp';
export const IDLE = 'trap "exit 0" TERM; echo ready; sleep 600 & wait';

export const inspect = async (name: string) => JSON.parse(await docker(runtime, 'inspect', name))[0];
export const exists = (kind: string, name: string): Promise<boolean> =>
  docker(runtime, kind, 'inspect', name).then(
    () => true,
    () => false,
  );

/** A command like `runtime` that runs `line` first. */
export function wrapped(dir: string, line: string): string {
  writeFileSync(join(dir, 'docker'), `#!/bin/sh\n${line}\nexec ${runtime} "$@"\n`, { mode: 0o700 });
  return join(dir, 'docker');
}
export const NO_DIAL = '[ "$1" = system ] && exit 125';

/** Makes an image of BusyBox that keeps these options of `docker create`. Answers its id. */
export async function makeImage(tag: string, ...options: string[]): Promise<string> {
  const model = await docker(runtime, 'create', ...options, IMAGE, 'true');
  const id = await docker(runtime, 'commit', model, tag);
  await docker(runtime, 'rm', model);
  return id;
}
