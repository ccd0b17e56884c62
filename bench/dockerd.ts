import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { findProgram } from '../lib/agent/drivers/process.ts';
import { shellWord } from '../lib/text.ts';
import { GuardedProcess } from '../local/guarded-process.ts';

const run = promisify(execFile);

/** An image of BusyBox that is made on the spot. Its registry is the daemon's own loopback, so no pull leaves the machine. */
export const IMAGE = '127.0.0.1:9/busybox:local';

const START_MS = 30_000;

export interface Dockerd {
  /** A docker command that talks to this daemon, whatever the environment says. It will do as an agent's `runtime`. */
  readonly command: string;
  readonly version: string;
  /** Ends the daemon with all its containers, and removes its files. */
  stop(): Promise<void>;
}

/** Thrown if this machine lacks a program or a right that a daemon needs. */
export class NoDockerdError extends Error {
  override readonly name = 'NoDockerdError';
}

/** Runs a docker command, and answers its output. */
export async function docker(command: string, ...words: string[]): Promise<string> {
  return (await run(command, words)).stdout.trim();
}

/**
 * Starts a dockerd with its own socket, data, network, processes and `/run`, so that it touches no Docker of the machine.
 * It ends when this process ends. Needs root. With `nat` it has the usual firewall rules, in its own network, without which
 * its containers cannot reach another daemon. With `cgroup`, all its containers are below that control group.
 */
export async function startDockerd({ nat = false, cgroup = '' } = {}): Promise<Dockerd> {
  const path = `${process.env.PATH}:/usr/sbin:/sbin`;
  const needed = ['dockerd', 'containerd', 'docker', 'busybox', 'unshare', 'nsenter', 'ip'];
  const missing = [...needed, ...(nat ? ['iptables'] : [])].filter((name) => !findProgram(name, path));
  if (missing.length > 0) {
    throw new NoDockerdError(
      `${missing.join(', ')} (Debian: apt-get install docker.io containerd busybox-static iproute2 iptables)`,
    );
  }
  const dir = mkdtempSync(join(tmpdir(), 'berth-dockerd-'));
  const [command, config, host] = [join(dir, 'docker'), join(dir, 'daemon.json'), `unix://${dir}/docker.sock`];
  const client = [findProgram('docker', path) as string, `--config=${dir}/client`, `--host=${host}`];
  writeFileSync(command, `#!/bin/sh\nunset DOCKER_CONTEXT\nexec ${client.map(shellWord).join(' ')} "$@"\n`, {
    mode: 0o700,
  });
  const settings = {
    hosts: [host],
    'data-root': `${dir}/data`,
    iptables: nat,
    'cgroup-parent': cgroup,
    'log-level': 'warn',
  };
  writeFileSync(config, JSON.stringify(settings));
  // The shell stays as the first process, which collects those that lose their parent.
  const inside = `mount -t tmpfs run /run && { [ ! -d /etc/docker ] || mount -t tmpfs etc /etc/docker; } &&
    ip link set lo up && while dockerd --config-file "$0"; [ -e /run/again ]; do rm /run/again; done; exit`;
  // Docker hands a GPU over by a variable and this hook, which here has no device to add.
  mkdirSync(join(dir, 'bin'));
  writeFileSync(join(dir, 'bin/nvidia-container-runtime-hook'), '#!/bin/sh\n', { mode: 0o700 });
  const enter = `ns=/proc/$(cat ${shellWord(dir)}/outer)/ns; exec nsenter --net=$ns/net --mount=$ns/mnt --pid=$ns/pid_for_children "$@"`;
  writeFileSync(join(dir, 'inside'), `#!/bin/sh\n${enter}\n`, { mode: 0o700 });
  const notePid = ['sh', '-c', 'echo $$ > "$0"; exec "$@"', join(dir, 'outer')];
  const apart = ['unshare', '--net', '--mount', '--pid', '--mount-proc', '--fork', '--kill-child'];
  const daemon = new GuardedProcess(dir, [
    'env',
    `PATH=${path}:${dir}/bin`,
    ...notePid,
    ...apart,
    'sh',
    '-c',
    inside,
    config,
  ]);
  let hasEnded = false;
  void daemon.endedByItself().then(() => {
    hasEnded = true;
  });
  try {
    for (const deadline = performance.now() + START_MS; !hasEnded && performance.now() < deadline; await sleep(100)) {
      const version = await docker(command, 'version', '--format={{.Server.Version}}').catch(() => undefined);
      if (version === undefined) continue;
      await importImage(command, dir, findProgram('busybox', path) as string);
      return { command, version, stop: () => daemon.stop() };
    }
    throw new NoDockerdError(`dockerd that starts (${daemon.output.split('\n').at(-1) || 'it does not answer'})`);
  } catch (error) {
    await daemon.stop();
    throw error;
  }
}

/** A command that runs its arguments with the network and the processes of the daemon of `command`. */
export function insideOf(command: string): string {
  return join(dirname(command), 'inside');
}

export interface LinkedDockerd {
  readonly command: string;
  /** The address at which the other daemons reach its published ports. */
  readonly address: string;
}

/** Joins the networks of daemons by a virtual cable between each two. No end is ever in the network of the machine. */
export async function linkDockerds(first: string, ...others: string[]): Promise<LinkedDockerd[]> {
  const pidOf = (command: string): string => readFileSync(join(dirname(command), 'outer'), 'utf8').trim();
  const env = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  const ip = (command: string, line: string) =>
    run('nsenter', [`--net=/proc/${pidOf(command)}/ns/net`, 'ip', ...line.split(' ')], { env });
  const linked = [first, ...others].map((command, at) => ({ command, address: `192.0.2.${at + 1}` }));
  for (const [at, { command, address }] of linked.entries()) {
    for (const [to, other] of linked.entries()) {
      if (to === at) continue;
      if (at < to) await ip(command, `link add to${to} type veth peer name to${at} netns ${pidOf(other.command)}`);
      await ip(command, `address add ${address} peer ${other.address} dev to${to}`);
      await ip(command, `link set to${to} up`);
    }
  }
  return linked;
}

/** Stops the daemon of `command` in good order, and waits until the next one answers. */
export async function restartDockerd(command: string): Promise<void> {
  const line = 'touch /run/again; kill $(cat /run/docker.pid); while [ -e /run/again ]; do sleep 0.1; done';
  await run(insideOf(command), ['sh', '-c', line]);
  await untilDone(() => docker(command, 'ps'));
}

async function untilDone(attempt: () => Promise<unknown>): Promise<void> {
  for (const deadline = performance.now() + 2 * START_MS; ; await sleep(100)) {
    try {
      return void (await attempt());
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}

/** On the loopback of the daemon's own network, where no other program can have the port. */
export const REGISTRY = '127.0.0.1:5000';
/** The same registry. An image that is pushed under this name leaves the daemon's tags of `REGISTRY` alone. */
export const REGISTRY_BY_NAME = 'localhost:5000';

/** The user `berth` with the password `open-sesame`. */
const HTPASSWD = 'berth:$2b$04$Mfi1tfnkoFOrWuO11kf6juQL03bQvlhJ6JtPpRXFiytuDk8w95LY6';

/**
 * Starts Debian's `docker-registry` with a password, and logs `command` in. Answers the function that stops it. What was
 * pushed stays for the next start.
 */
export async function startRegistry(command: string): Promise<() => Promise<void>> {
  const dir = dirname(command);
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: `${dir}/registry` } },
    auth: { htpasswd: { realm: 'berth', path: `${dir}/htpasswd` } },
    http: { addr: REGISTRY },
  };
  writeFileSync(`${dir}/htpasswd`, `${HTPASSWD}\n`);
  writeFileSync(`${dir}/registry.yml`, JSON.stringify(config));
  // It ends when its input closes, and with the daemon.
  const line = 'docker-registry serve "$0" & read -r _; kill $!; wait';
  const registry = spawn(insideOf(command), ['sh', '-c', line, `${dir}/registry.yml`], {
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  const ended = once(registry, 'exit');
  for (const name of [REGISTRY, REGISTRY_BY_NAME]) {
    await untilDone(() => docker(command, 'login', '--username=berth', '--password=open-sesame', name));
  }
  return async () => {
    registry.stdin.end();
    await ended;
  };
}

async function importImage(command: string, dir: string, busybox: string): Promise<void> {
  const isDynamic = await run('ldd', [busybox]).then(
    () => true,
    () => false,
  );
  if (isDynamic) throw new NoDockerdError('static BusyBox (Debian: apt-get install busybox-static)');
  const root = join(dir, 'image');
  for (const folder of ['bin', 'tmp']) mkdirSync(join(root, folder), { recursive: true });
  copyFileSync(busybox, join(root, 'bin/busybox'));
  for (const name of (await run(busybox, ['--list'])).stdout.split('\n')) {
    if (name && name !== 'busybox') symlinkSync('busybox', join(root, 'bin', name));
  }
  await run('tar', ['-cf', `${root}.tar`, '-C', root, '.']);
  await docker(command, 'import', `${root}.tar`, IMAGE);
}
