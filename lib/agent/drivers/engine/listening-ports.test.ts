import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readListeningPorts } from './listening-ports.ts';

it("lists a container's listening ports, but not established connections or ports on loopback addresses", async () => {
  const dir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const tables = {
    tcp: ['00000000:0050 0A', '0B00007F:9001 0A', '020012AC:9002 01'],
    tcp6: [
      `${'0'.repeat(32)}:01BB 0A`,
      `${'0'.repeat(24)}01000000:9003 0A`,
      `${'0'.repeat(16)}FFFF00000100007F:9004 0A`,
    ],
    udp: ['020012AC:0035 07', '020012AC:9005 01'],
  };
  mkdirSync(join(dir, 'net'));
  for (const [name, sockets] of Object.entries(tables)) {
    const rows = sockets.map((socket, at) => `   ${at}: ${socket.replace(' ', ' 00000000:0000 ')} 00000000:00000000\n`);
    writeFileSync(join(dir, 'net', name), `  sl  local_address rem_address   st\n${rows.join('')}`);
  }
  expect(await readListeningPorts(dir)).toEqual(['443/tcp', '53/udp', '80/tcp']);
});
