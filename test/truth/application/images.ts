import { docker, IMAGE } from '../../../bench/dockerd.ts';

/** Stand-ins for nginx and PostgreSQL, made of BusyBox. The database speaks HTTP, and answers with its container's id. */

const PROGRAMS = {
  serve: 'echo "$2 $(hostname)" > /tmp/index.html; trap "exit 0" TERM; httpd -f -p "$1" -h /tmp & wait',
  pg_isready: 'exec wget -q -O /dev/null "http://$2:5432/"',
  psql: 'timeout 3 wget -q -O - "http://$PGHOST:5432/" || { echo no answer; exit 2; }',
};

/** Their registry is the daemon's own loopback, so no pull leaves the machine. */
export const IMAGES = { db: '127.0.0.1:9/db:1', web1: '127.0.0.1:9/web:1', web2: '127.0.0.1:9/web:2' } as const;

export async function makeImages(command: string): Promise<void> {
  const write = 'while [ $# -gt 0 ]; do printf "#!/bin/sh\\n%s\\n" "$2" > "/bin/$1"; chmod +x "/bin/$1"; shift 2; done';
  const programs = Object.entries(PROGRAMS).flat();
  await docker(command, 'run', '--name=model', '--network=none', IMAGE, 'sh', '-c', write, 'sh', ...programs);
  for (const [name, tag] of Object.entries(IMAGES)) {
    const words = ['serve', name === 'db' ? '5432' : '80', name];
    await docker(command, 'commit', `--change=CMD ${JSON.stringify(words)}`, 'model', tag);
  }
  await docker(command, 'rm', 'model');
}
