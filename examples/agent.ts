/**
 * An agent that runs the payload of each task of its node as a shell command. Whoever may send plans can run commands here.
 *
 *   npx tsx examples/agent.ts POOL NODE
 */
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runAgent } from '../lib/agent/run-agent.ts';
import { connect } from '../lib/client/index.ts';

const [pool = '', node = ''] = process.argv.slice(2);
if (node === '') {
  console.error('usage: agent.ts POOL NODE');
  process.exit(2);
}

const stopped = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => stopped.abort());

// The next agent of this node finds the same directory, and so takes over what this one leaves if it is killed.
const place = [process.getuid?.(), process.env.BERTH_QUEUE_REPORTS, pool, node].join(' ');
const berth = connect();
await runAgent({
  berth,
  pool,
  node,
  stateDir: join(tmpdir(), `berth-agent-${createHash('sha256').update(place).digest('hex').slice(0, 16)}`),
  signal: stopped.signal,
  log: console.log,
  warn: console.error,
  capacity: { cpu: 1000, memory: 1024 },
  allowProcesses: true,
  attachPayloads: true,
  endTasks: true,
  endWhenRemoved: true,
});
berth.close();
