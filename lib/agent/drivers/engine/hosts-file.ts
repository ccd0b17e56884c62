import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Template } from '../../../model/template.ts';
import { TaskRejection } from '../../record.ts';
import { taskDir } from '../../state.ts';
import type { Network } from './api.ts';

/** The file that a container sees as `/etc/hosts`. */

const BEGIN = '# The Berth agent rewrites the lines from here';
const END = '# to here.';
/** The maximum number of bytes that are kept of a hosts file, because the container can write to it too. */
const MAX_FILE_BYTES = 1024 * 1024;

const DEFAULT_HOST_LINES = [
  '127.0.0.1\tlocalhost',
  '::1\tlocalhost ip6-localhost ip6-loopback',
  'fe00::0\tip6-localnet',
  'ff00::0\tip6-mcastprefix',
  'ff02::1\tip6-allnodes',
  'ff02::2\tip6-allrouters',
];

export function hostsFileOf(stateDir: string, name: string): string {
  return join(taskDir(stateDir, name), 'hosts');
}

export function createHostsFile(file: string, { extraHosts = [] }: Template, bridge: Partial<Network>): void {
  const extra = extraHosts.map(
    ({ host, address }) => `${address === 'host-gateway' ? gatewayOf(bridge) : address}\t${host}`,
  );
  fs.writeFileSync(file, [...DEFAULT_HOST_LINES, ...extra, BEGIN, END, ''].join('\n'));
  fs.chmodSync(file, 0o644);
}

function gatewayOf({ IPAM }: Partial<Network>): string {
  const { Gateway, Subnet } = IPAM?.Config?.find((range) => !range.Subnet?.includes(':')) ?? {};
  // After its very first start, Docker reports only the subnet. The gateway is then the subnet's first address.
  const gateway = Gateway || Subnet?.replace(/(\d+)\/\d+$/, (_all, last: string) => `${Number(last) + 1}`);
  if (!gateway)
    throw new TaskRejection('host-gateway needs the network bridge, which this Docker lacks: give an address');
  return gateway;
}

/**
 * Replaces the agent's section of a hosts file. It writes in place, because a bind mount would not follow a new file. Names
 * that `extra_hosts` defines are left out.
 */
export function writeHostLines(file: string, lines: readonly string[], { extraHosts = [] }: Template): void {
  const free = lines.filter((line) => !extraHosts.some(({ host }) => line.endsWith(`\t${host}`)));
  const descriptor = fs.openSync(file, 'r+');
  try {
    const buffer = Buffer.allocUnsafe(Math.min(fs.fstatSync(descriptor).size, MAX_FILE_BYTES));
    const old = buffer.toString('latin1', 0, fs.readSync(descriptor, buffer));
    const [begin, end] = [old.indexOf(BEGIN), old.lastIndexOf(END)];
    const [head, tail] =
      begin < 0 || end < begin ? [`${old}\n`, '\n'] : [old.slice(0, begin), old.slice(end + END.length)];
    const text = `${head}${[BEGIN, ...free, END].join('\n')}${tail}`;
    // One write covers all of the old text, so that no reader finds the file empty or sees the rest of an old line.
    fs.writeSync(descriptor, text.padEnd(old.length, '\n'), 0, 'latin1');
    fs.ftruncateSync(descriptor, text.length);
  } finally {
    fs.closeSync(descriptor);
  }
}
