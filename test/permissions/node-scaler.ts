import type { EKSClient } from '@aws-sdk/client-eks';
import { expect } from 'vitest';
import { tickedClusters } from '../../lib/client/answers/groups/ticked-clusters.ts';
import type { NodeConnection } from '../../lib/client/connection.ts';
import { nodeRegistry } from '../../lib/client/registry/node-registry.ts';
import { scanTasks } from '../../lib/client/stored/node-tasks.ts';
import type { NodeId, PoolName } from '../../lib/ids.ts';
import { connectToEks } from '../../lib/kubernetes/eks.ts';
import type { RegisteredNode } from '../../lib/node-scaler/state/observation.ts';
import type { NodeRegistry, Provider } from '../../lib/node-scaler/state/ports.ts';
import { autoscalerGroupsOf } from '../../lib/providers/autoscaler-groups.ts';
import { AwsCalls } from '../../lib/providers/aws-calls.ts';
import { storeAnnouncements } from '../../lib/store/announcement-store.ts';
import { scalerStore } from '../../lib/store/scaler-store.ts';
import { systemClock } from '../../lib/time.ts';
import type { BerthBed } from '../beds/berth.ts';
import { asg, contextOf, eks, world } from '../beds/provider.ts';
import type { RecordedAws } from '../doubles/scaler/recorded-aws.ts';
import type { RequestLog } from './request-log.ts';

const POOL = 'prod' as PoolName;

/** Sends every kind of request that the node scaler sends for a cluster: to Berth's tables, to EKS and to Auto Scaling. */
export async function nodeScaler(bed: BerthBed, log: RequestLog): Promise<void> {
  await lease(bed, log);
  await registrations(bed, log);
  await cluster(log, async (provider, instance) => {
    await provider.increase({ by: 1 });
    await provider.protect?.([instance], true);
    await provider.endMachine({ node: 'n', instance });
  });
  await sharedGroup(log);
}

async function sharedGroup(log: RequestLog): Promise<void> {
  const aws = world();
  const groups = autoscalerGroupsOf(new AwsCalls(contextOf(aws)));
  await groups.isOpen('eks-fast');
  await groups.setOpen('eks-fast', false);
  await groups.setOpen('eks-fast', true);
  addCalls(log, aws);
}

/** Sends the requests of `berth scaler`, which reads what the node scaler changes. */
export async function scalerOperator(bed: BerthBed, log: RequestLog): Promise<void> {
  const connection = recordedConnection(bed, log);
  await scalerStore(connection.dynamo, { scaler: 'Scaler' }).read('c');
  await tickedClusters({ connection, env: { BERTH_TABLE_SCALER: 'Scaler' } });
  const registry = registryOver(connection);
  await registry.read(new Map([[POOL, ['n1']]]));
  await registry.list(POOL);
  await cluster(log, async () => undefined);
}

/** Like the connection of a function that has just started. */
function recordedConnection({ connection }: BerthBed, log: RequestLog) {
  return { ...connection, dynamo: log.recorded('dynamodb', connection.dynamo), shards: new Map() };
}

function registryOver(connection: NodeConnection): NodeRegistry {
  return nodeRegistry(connection, { cluster: 'eu-central-1/game', allowedPools: [POOL] });
}

async function lease(bed: BerthBed, log: RequestLog): Promise<void> {
  const { dynamo } = recordedConnection(bed, log);
  const now = bed.now;
  const request = { cluster: 'c', scheduledAt: now, holder: 'h', now, until: now };
  const outcome = await scalerStore(dynamo, { scaler: 'Scaler' }).begin(request);
  if (outcome.kind !== 'begun') throw new Error(outcome.kind);
  await outcome.lease.ledgerOf('o').write({ version: 0, pendingDeletions: [] });
  await outcome.lease.end(['o'], { machines: new Map([['o', ['i-1']]]) });
  const table = { dynamo, table: 'Scaler', signal: undefined };
  await storeAnnouncements(table, ['c'], [{ instance: 'i-1', kind: 'stopping', at: now }]);
}

async function registrations(bed: BerthBed, log: RequestLog): Promise<void> {
  const connection = recordedConnection(bed, log);
  const registry = registryOver(connection);
  const specs = ['s1', 's2'].map((nodeId) => ({
    pool: POOL,
    nodeId,
    machineId: nodeId,
    capacity: { cpu: 1000 },
    labels: {},
  }));
  await registry.read(new Map([[POOL, ['s1']]]));
  await registry.register(specs.map((spec) => ({ spec })));
  const seen = await registry.list(POOL);
  const find = (name: string) => seen.find(({ nodeId }) => nodeId === name) as RegisteredNode;
  const [spec] = specs;
  if (spec) await registry.register([{ spec: { ...spec, capacity: { cpu: 2000 } }, seen: find('s1') }]);
  const task = {
    taskId: 'scaler-t',
    serviceId: 'web',
    slot: 77,
    nodeId: 's2',
    volumes: [{ source: 'data', mode: 'reader-only', scope: 'pool' } as const],
  };
  await bed.berth.push({ planId: 'scaler-p', pool: POOL, placements: [task] });
  await bed.applyWaiting();
  expect(await registry.remove(POOL, find('s2'), { force: false })).toBe('held');
  expect(await registry.remove(POOL, find('s2'), { force: true })).toBe(1);
  // A removal reads the whole table if the index of tasks by node stays behind for seconds.
  for await (const _ of scanTasks(connection, POOL, { node: 's2' as NodeId })) break;
}

/** Reads a cluster and its groups, and does `change` to each group with one of its instances. */
async function cluster(
  log: RequestLog,
  change: (provider: Provider, instance: string) => Promise<void>,
): Promise<void> {
  const aws = world();
  const credentials = async () => ({ accessKeyId: 'a', secretAccessKey: 's' });
  const client = Object.assign(log.answering<EKSClient>('eks'), { config: aws.eks.config });
  const connecting = connectToEks({
    cluster: 'game',
    region: 'eu-central-1',
    eks: client,
    credentials,
    clock: systemClock,
  });
  await expect(connecting).rejects.toThrow('has no endpoint');
  for (const [providerOf, instance] of [
    [eks, 'i-1'],
    [asg, 'i-8'],
  ] as const) {
    await readGroup(providerOf(aws), instance);
    await change(providerOf(aws), instance);
    // The group lacks a machine then, and its activities say why.
    const [group] = [...aws.groups.values()];
    if (group) group.DesiredCapacity = 4;
    await readGroup(providerOf(aws), instance);
  }
  aws.nodegroups.set('fast', { ...aws.nodegroups.get('fast'), status: 'UPDATING' });
  await readGroup(eks(aws), 'i-1');
  addCalls(log, aws);
}

async function readGroup(provider: Provider, instance: string): Promise<void> {
  await provider.validate();
  await provider.describe();
  await provider.inspect();
  await provider.currentUpdate?.();
  await provider.locate([instance]);
}

function addCalls(log: RequestLog, aws: RecordedAws): void {
  log.requests.push(...aws.calls.map(({ service, op, params }) => ({ service, operation: op, input: params })));
}
