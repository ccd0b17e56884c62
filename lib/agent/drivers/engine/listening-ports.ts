import { readFile } from 'node:fs/promises';
import { portName } from '../../../model/service-names.ts';

/** Reads from Linux's socket tables which ports a container listens on. */

/** The states of a TCP socket that listens, and of a UDP socket that is not connected. */
const OPEN_STATES = { tcp: '0A', udp: '07' } as const;
/** 127.0.0.0/8, also mapped to IPv6, and ::1, in little-endian words. */
const LOOPBACK = /^((0{16}FFFF0000)?\w{6}7F|0{24}01000000)$/;

/** Returns the listening ports, such as `80/tcp`, except those bound to a loopback address. `processDir` is `/proc/PID`. */
export async function readListeningPorts(processDir: string): Promise<string[]> {
  const ports = new Set<string>();
  for (const protocol of ['tcp', 'udp'] as const) {
    const table = `${processDir}/net/${protocol}`;
    // A kernel without IPv6 lacks this table.
    const ofIpv6 = await readFile(`${table}6`, 'latin1').catch((error: NodeJS.ErrnoException) =>
      error.code === 'ENOENT' ? '' : Promise.reject(error),
    );
    const rows = `${await readFile(table, 'latin1')}${ofIpv6}`.matchAll(/^ *\d+: (\w+):(\w+) \S+ (\w+)/gm);
    for (const [, address = '', port = '', state] of rows) {
      if (state !== OPEN_STATES[protocol] || LOOPBACK.test(address)) continue;
      ports.add(portName({ target: Number.parseInt(port, 16), protocol }));
    }
  }
  return [...ports].sort();
}
