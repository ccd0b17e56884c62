import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromPackageRoot } from '../lib/installation/root.ts';
import type { Bed } from './bed.ts';
import { clock, type Measure } from './figure.ts';

/** Longer than an agent needs to slow down to its pace at rest. */
const IDLE_MS = 45_000;

/** The memory of `berth agent` on a node without tasks. */
export async function idleAgent({ berth, engine }: Bed): Promise<Measure[]> {
  const pool = 'idle-agent';
  await berth.registerPool({ pool });
  await berth.registerNode({ pool, nodeId: 'n1', capacity: {} });
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-bench-'));
  const command = fromPackageRoot('bin/berth.mjs');
  // A command that has to build itself first needs more memory.
  execFileSync(process.execPath, [command, '--help'], { stdio: 'ignore' });
  const words = [command, 'agent', `--pool=${pool}`, '--node=n1', `--state-dir=${stateDir}`, '--runtime=none'];
  const env = { ...process.env, ...engine.env };
  const agent = spawn(process.execPath, words, { env, stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(agent, 'exit');
  try {
    await sleep(IDLE_MS);
    const kiB = Number(execFileSync('ps', ['-o', 'rss=', '-p', `${agent.pid}`], { encoding: 'utf8' }));
    return [clock('resident memory of an idle agent', kiB / 1024, { unit: 'MiB', atMost: 100 })];
  } finally {
    agent.kill();
    await exited;
    rmSync(stateDir, { recursive: true });
  }
}
