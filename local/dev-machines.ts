import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { architecture } from '../lib/agent/machine.ts';
import { runAgent } from '../lib/agent/run-agent.ts';
import { openConnection } from '../lib/client/connection.ts';
import { type Berth, connect } from '../lib/client/index.ts';
import { NOWHERE } from '../lib/client/local-engine.ts';
import { AGENT_GROUP_LABELS, AGENT_GROUP_TAG } from '../lib/model/agent-group.ts';
import { MACHINE_LABELS } from '../lib/model/definition.ts';
import { driverLabel } from '../lib/model/template.ts';
import { declareAgentGroup } from '../lib/store/agent-group-items.ts';
import { DEFAULT_PREFIX } from '../lib/store/tables.ts';
import { type Clock, systemClock } from '../lib/time.ts';
import { Agenda } from '../sim/eks/agenda.ts';
import { AutoScalingGroups } from '../sim/eks/auto-scaling-groups.ts';
import { startAutoScalingServer } from '../sim/eks/auto-scaling-server.ts';
import { Faults } from '../sim/eks/faults.ts';
import type { Instance } from '../sim/eks/scaling-group.ts';
import { AccessControl } from '../sim/iam/access-control.ts';
import {
  DEV_AGENT,
  DEV_POOL,
  type DevOptions,
  type DevPool,
  loopbackAddress,
  makeDevPool,
  withoutEchoes,
} from './dev.ts';
import type { EksEndpoints } from './local-environment.ts';

/** The agent group of `berth up --dev --machines`: a simulated Auto Scaling group, whose machines are real agents in this process. */

/** Machines start sooner and are kept for less time than on AWS, so that people can watch. */
export const DEV_GROUP = {
  name: 'workers',
  maxNodes: 5,
  capacity: { cpu: 1_000, memory: 1_024 },
  bootSeconds: 5,
  idleSeconds: 30,
} as const;
const RELEASE = 'dev';
const SETTLE_MS = 250;

export interface DevMachines {
  /** For the engine, which has to start after Auto Scaling and before the agents. */
  readonly endpoints: EksEndpoints;
  /** Makes the pool and declares the group, which has no machines yet. */
  start(options: DevOptions): Promise<DevPool>;
  close(): Promise<void>;
}

/** @param clock that of the node scaler */
export async function startDevMachines(clock: Clock = systemClock): Promise<DevMachines> {
  const agenda = new Agenda({ clock, dynamics: true });
  const groups = new AutoScalingGroups(agenda);
  const access = new AccessControl();
  const settle = (): void => agenda.settle();
  const server = await startAutoScalingServer(groups, { faults: new Faults(clock), settle, access });
  const timer = setInterval(settle, SETTLE_MS);
  const { name, maxNodes: max, capacity, idleSeconds } = DEV_GROUP;
  const tags = { [AGENT_GROUP_TAG]: DEFAULT_PREFIX };
  groups.add({
    name,
    max,
    tags,
    zones: ['us-east-1a'],
    newInstancesProtected: true,
    suspended: ['AZRebalance', 'ReplaceUnhealthy'],
  });
  return {
    endpoints: { eks: NOWHERE, autoScaling: server.url, access },
    async start({ env, log }) {
      const berth = connect({ env });
      await makeDevPool(berth);
      const connection = openConnection({ env });
      const labels = {
        [MACHINE_LABELS.os]: process.platform,
        [MACHINE_LABELS.arch]: architecture(),
        [driverLabel('process')]: 'true',
      };
      const group = { name, pool: DEV_POOL, autoScalingGroup: name, release: RELEASE, idleSeconds, spec: {} };
      const db = { dynamo: connection.dynamo, table: connection.schedulerTable() };
      await declareAgentGroup(db, { ...group, machine: { capacity, labels } }, clock());
      connection.dynamo.destroy();
      return runMachines({ groups, agenda, berth, log });
    },
    async close() {
      clearInterval(timer);
      await server.close();
    },
  };
}

interface Surroundings extends Pick<DevOptions, 'log'> {
  readonly groups: AutoScalingGroups;
  readonly agenda: Agenda;
  readonly berth: Berth;
}

interface RunningMachine {
  /** The number of its loopback address. */
  readonly place: number;
  readonly ending: AbortController;
  readonly ended: Promise<void>;
}

function runMachines({ groups, agenda, berth, log }: Surroundings): DevPool {
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-agents-'));
  const running = new Map<string, RunningMachine>();
  const warn = withoutEchoes(log);
  let isStopped = false;
  let fail: (error: Error) => void;
  const failed = new Promise<Error>((resolve) => {
    fail = resolve;
  });
  const boot = ({ id, zone, state }: Instance): void => {
    if (isStopped || state !== 'Pending') return;
    groups.enterService(id);
    const taken = new Set([...running.values()].map(({ place }) => place));
    let place = 1;
    while (taken.has(place)) place += 1;
    const ending = new AbortController();
    const { group, release, zone: zoneLabel } = AGENT_GROUP_LABELS;
    const ended = runAgent({
      ...DEV_AGENT,
      berth,
      node: id,
      address: loopbackAddress(place),
      stateDir: join(stateDir, id),
      capacity: DEV_GROUP.capacity,
      labels: { [group]: DEV_GROUP.name, [release]: RELEASE, [zoneLabel]: zone },
      signal: ending.signal,
      log: (line) => log(id, line),
      warn: (line) => warn(id, line),
    }).catch(fail);
    running.set(id, { place, ending, ended });
  };
  const turnOff = async (id: string): Promise<void> => {
    running.get(id)?.ending.abort();
    await running.get(id)?.ended;
    running.delete(id);
    groups.remove(id);
  };
  groups.listen({
    launched: (_, instance) => agenda.after(DEV_GROUP.bootSeconds, () => boot(instance)),
    // The request that ends the machine is answered first.
    terminating: (_, { id }) => agenda.after(0, () => void turnOff(id)),
  });
  const stop = async (): Promise<void> => {
    isStopped = true;
    await Promise.all([...running.keys()].map(turnOff));
    berth.close();
    rmSync(stateDir, { recursive: true, force: true });
  };
  return { stateDir, failed, stop };
}
