import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { docker, IMAGE, startDockerd } from '../../../bench/dockerd.ts';
import { runAgent } from '../../../lib/agent/run-agent.ts';
import { connect } from '../../../lib/client/index.ts';
import { type Engine, startEngine } from '../../../local/engine.ts';
import { berthCommand } from '../../support/command.ts';
import { limitedCgroup } from './cgroup.ts';

/** The node has memory for the database and three web tasks, but not for four. */
const NODE_MIB = 600;

/** A service that uses nearly all that it reserves, and is healthy from then on. It ignores SIGTERM, so it stops slowly. */
function serviceWith(reservedMiB: number, deploy: object = {}) {
  const usedMiB = reservedMiB - 15;
  return {
    image: IMAGE,
    // Nobody reads the pipe, so dd keeps its full buffer.
    command: ['sh', '-c', `mkfifo /tmp/pipe; exec dd if=/dev/zero bs=${usedMiB}M 1<>/tmp/pipe`],
    healthcheck: {
      test: ['CMD-SHELL', `test "$$(grep VmRSS /proc/1/status | tr -cd 0-9)" -ge ${usedMiB * 1024}`],
      interval: '1s',
      start_period: '2m',
    },
    stop_grace_period: '20s',
    deploy: { resources: { reservations: { memory: `${reservedMiB}M` } }, ...deploy },
  };
}

/** Starts a Docker daemon whose containers share the node's memory, and answers its command. */
async function startSmallDocker(): Promise<string> {
  const cgroup = limitedCgroup(NODE_MIB);
  onTestFinished(cgroup.remove);
  const { command, stop } = await startDockerd({ cgroup: cgroup.path });
  onTestFinished(stop);
  return command;
}

function startAgent(engine: Engine, runtime: string, stateDir: string): void {
  const [berth, ended] = [connect({ env: engine.agentEnv('n1') }), new AbortController()];
  const node = { pool: 'shop', node: 'n1', capacity: { memory: NODE_MIB } };
  const done = runAgent({ ...node, berth, stateDir, runtime, signal: ended.signal, log: () => undefined });
  onTestFinished(async () => {
    ended.abort();
    await done;
    berth.close();
  });
}

it('a start-first update on a full node does not get the database beside it killed', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'berth-full-node-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const runtime = await startSmallDocker();
  const tooMuch = ['dd', 'if=/dev/zero', 'of=/dev/null', `bs=${NODE_MIB}M`, 'count=1'];
  await expect(docker(runtime, 'run', '--rm', IMAGE, ...tooMuch)).rejects.toMatchObject({ code: 137 });
  const engine = await startEngine({ scheduler: true });
  onTestFinished(() => engine.stop());
  const berth = async (line: string): Promise<string> => {
    const { status, out, err } = await berthCommand(engine.env, line.split(' '));
    expect(status, `berth ${line}\n${out}${err}`).toBe(0);
    return out;
  };
  const apply = (release: string): Promise<string> => {
    const web = serviceWith(120, { replicas: 2, update_config: { order: 'start-first', monitor: '0s' } });
    const services = { db: serviceWith(240), web: { ...web, environment: { RELEASE: release } } };
    writeFileSync(join(dir, 'compose.yaml'), JSON.stringify({ name: 'shop', services }));
    return berth(`apply --pool=shop --timeout 3m -f ${dir}/compose.yaml`);
  };
  const running = async (service: string): Promise<string[]> =>
    (await docker(runtime, 'ps', '--quiet', `--filter=name=shop_${service}`)).split('\n').filter(Boolean);
  await berth('pool set shop --create --shards 1');
  startAgent(engine, runtime, join(dir, 'state'));
  await apply('1');
  const [database, old] = [await running('db'), await running('web')];
  expect([database.length, old.length]).toEqual([1, 2]);

  await apply('2');

  expect(await running('db')).toEqual(database);
  expect((await running('web')).filter((id) => !old.includes(id))).toHaveLength(2);
  expect(await berth('events --pool=shop')).not.toContain('task-failed');
}, 600_000);
