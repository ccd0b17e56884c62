import { BugError, type ServiceName } from '../client/index.ts';
import { ANY_ADDRESS, readAddress } from '../model/address.ts';
import { isPublishedOnSamePort, stackOfService } from '../model/service-names.ts';
import { awaitsOtherNodes, LONGEST_WITHDRAWAL_SECONDS } from '../model/stop-delay.ts';
import { addressOf } from './machine.ts';
import { AGENT, type AgentOptions } from './options.ts';
import { type DnsStopDelay, hasBecomeReady, type TaskRecord } from './record.ts';

/**
 * Delays a task's stop signal until its service's name no longer resolves to it. The scheduler removes its address, and the
 * other agents see that with their next poll. A service's only task does not wait for them, because that would only delay
 * its replacement.
 */

/**
 * The stop delay for the sake of a client on this node that has just resolved the name. Every step of a rollout waits this
 * long.
 */
const LOCAL_CLIENT_DELAY_MS = 200;
/** How long a stopped task waits for the scheduler to remove its address, and for this agent to read that. */
const ADDRESS_REMOVAL_WAIT_MS = 5_000;
/** The time for a removed address to reach all agents: one poll interval, plus a margin for eventually consistent reads. */
const PROPAGATION_MS = AGENT.namesMs + 3_000;

function stackOf({ task, template }: TaskRecord): string | undefined {
  return template && stackOfService(task.serviceId, template);
}

/**
 * Returns the initial delay of a stopped task's signal, during which clients stop resolving to it. Undefined if it need not
 * wait.
 */
export function initialDnsStopDelay(record: TaskRecord, all: readonly TaskRecord[]): DnsStopDelay | undefined {
  const { name, task, template } = record;
  if (!template || record.end || !hasBecomeReady(record) || template.stopDelaySeconds === 0) return undefined;
  if (awaitsOtherNodes(template) && stackOf(record)) return { holdMs: ADDRESS_REMOVAL_WAIT_MS, isSettled: false };
  const networks = new Set(template.networks.map((network) => network.name));
  const networkPeers = all.filter(
    (record) => record.name !== name && !record.end && record.template?.networks.some((its) => networks.has(its.name)),
  );
  const hasOtherReplica = networkPeers.some(
    (record) => record.task.serviceId === task.serviceId && record.wanted === 'run' && hasBecomeReady(record),
  );
  const hasClient = networkPeers.some((record) => record.task.serviceId !== task.serviceId);
  return hasOtherReplica && hasClient ? { holdMs: LOCAL_CLIENT_DELAY_MS, isSettled: true } : undefined;
}

/** Recomputes the delay of a stopped task's signal from the service addresses (`names`) that were read after the stop. */
export function updatedDnsStopDelay(
  record: TaskRecord,
  names: readonly ServiceName[],
  nodeAddress: string,
  now: number,
): DnsStopDelay {
  const { task, template, unwantedAt = now } = record;
  const bound = readAddress(template?.ports.find(isPublishedOnSamePort)?.hostIp ?? '') ?? ANY_ADDRESS;
  const own = bound === ANY_ADDRESS ? readAddress(nodeAddress) : bound;
  const addresses = names.find(({ serviceId }) => serviceId === task.serviceId)?.addresses ?? [];
  const hasOthers = addresses.some((address) => address !== own);
  const longestMs = LONGEST_WITHDRAWAL_SECONDS * 1000;
  // Keep waiting while this node is listed. With `resolveBeforeHealthy`, the entry may belong to the task's replacement, so
  // it is ignored.
  if (addresses.some((address) => address === own) && !template?.resolveBeforeHealthy) {
    return { holdMs: hasOthers ? longestMs : ADDRESS_REMOVAL_WAIT_MS, isSettled: false };
  }
  return { holdMs: hasOthers ? Math.min(now - unwantedAt + PROPAGATION_MS, longestMs) : 0, isSettled: true };
}

export interface StoppingTasks {
  readonly records: readonly TaskRecord[];
  noteWithdrawal(name: string, decide: (now: number) => DnsStopDelay): void;
}

/**
 * Reads the service addresses, and updates the delay of each stopped task that waits to be removed from them. Returns false,
 * without a request, if there is no such task.
 */
export async function followWithdrawals(options: AgentOptions, tasks: StoppingTasks): Promise<boolean> {
  const { berth, pool, signal } = options;
  const waiting = tasks.records.filter(
    ({ withdrawal, stopping, end }) => withdrawal?.isSettled === false && !stopping && !end,
  );
  if (waiting.length === 0) return false;
  const stacks = waiting.flatMap((record) => stackOf(record) ?? []);
  const answer = await berth.serviceNames?.(pool, stacks, { consistent: true, signal }).catch((error: unknown) => {
    // Without this permission, service names do not resolve across nodes anyway. `RemoteNames` reports that.
    if (error instanceof BugError && error.denied) return undefined;
    throw error;
  });
  for (const record of waiting) {
    tasks.noteWithdrawal(record.name, (now) =>
      updatedDnsStopDelay(record, answer?.names ?? [], addressOf(options), now),
    );
  }
  return true;
}
