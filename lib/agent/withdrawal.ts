import { BugError, type ServiceName } from '../client/index.ts';
import { ANY_ADDRESS, readAddress } from '../model/address.ts';
import { isPublishedOnSamePort, stackOfService } from '../model/service-names.ts';
import { awaitsOtherNodes, LONGEST_WITHDRAWAL_SECONDS } from '../model/stop-delay.ts';
import { addressOf } from './machine.ts';
import { AGENT, type AgentOptions } from './options.ts';
import { hasServed, type TaskRecord, type Withdrawal } from './record.ts';

/**
 * A stopped task goes on serving until its name no longer leads to it. The scheduler takes its address out of the name, and
 * the other agents read that with their next poll. A task that leaves no other behind does not wait for them, because its
 * successor would only start later.
 */

/** For a client on this node that has just looked the name up. Every step of a rollout waits this long. */
const LOCAL_MS = 200;
/** For the scheduler's write, and for this agent's read of it. */
const UNCONFIRMED_MS = 5_000;
/** For one poll of every agent, whose reads may lag. */
const SPREAD_MS = AGENT.namesMs + 3_000;

function stackOf({ task, template }: TaskRecord): string | undefined {
  return template && stackOfService(task.serviceId, template);
}

/** How a task begins to leave its name when it is told to stop. Undefined if it need not wait. */
export function beginWithdrawal(record: TaskRecord, all: readonly TaskRecord[]): Withdrawal | undefined {
  const { name, task, template } = record;
  if (!template || record.end || !hasServed(record) || template.stopDelaySeconds === 0) return undefined;
  if (awaitsOtherNodes(template) && stackOf(record)) return { holdMs: UNCONFIRMED_MS, isSettled: false };
  const networks = new Set(template.networks.map((network) => network.name));
  const near = all.filter(
    (one) => one.name !== name && !one.end && one.template?.networks.some((its) => networks.has(its.name)),
  );
  const hasHeir = near.some((one) => one.task.serviceId === task.serviceId && one.wanted === 'run' && hasServed(one));
  const hasClient = near.some((one) => one.task.serviceId !== task.serviceId);
  return hasHeir && hasClient ? { holdMs: LOCAL_MS, isSettled: true } : undefined;
}

/** How long a task waits, by the `names` that were read after it was told to stop. */
export function continueWithdrawal(
  record: TaskRecord,
  names: readonly ServiceName[],
  nodeAddress: string,
  now: number,
): Withdrawal {
  const { task, template, unwantedAt = now } = record;
  const bound = readAddress(template?.ports.find(isPublishedOnSamePort)?.hostIp ?? '') ?? ANY_ADDRESS;
  const own = bound === ANY_ADDRESS ? readAddress(nodeAddress) : bound;
  const addresses = names.find(({ serviceId }) => serviceId === task.serviceId)?.addresses ?? [];
  const hasOthers = addresses.some((address) => address !== own);
  const longestMs = LONGEST_WITHDRAWAL_SECONDS * 1000;
  // A name that resolves early keeps this address for a successor on the same node.
  if (addresses.some((address) => address === own) && !template?.resolveBeforeHealthy) {
    return { holdMs: hasOthers ? longestMs : UNCONFIRMED_MS, isSettled: false };
  }
  return { holdMs: hasOthers ? Math.min(now - unwantedAt + SPREAD_MS, longestMs) : 0, isSettled: true };
}

export interface Withdrawing {
  readonly records: readonly TaskRecord[];
  noteWithdrawal(name: string, decide: (now: number) => Withdrawal): void;
}

/** Returns true if a task was waiting to leave its name. Otherwise it has made no request. */
export async function followWithdrawals(options: AgentOptions, tasks: Withdrawing): Promise<boolean> {
  const { berth, pool, signal } = options;
  const waiting = tasks.records.filter(
    ({ withdrawal, stopping, end }) => withdrawal?.isSettled === false && !stopping && !end,
  );
  if (waiting.length === 0) return false;
  const stacks = waiting.flatMap((record) => stackOf(record) ?? []);
  const answer = await berth.serviceNames?.(pool, stacks, { consistent: true, signal }).catch((error: unknown) => {
    // With such a policy no name crosses nodes, which `RemoteNames` reports.
    if (error instanceof BugError && error.denied) return undefined;
    throw error;
  });
  for (const record of waiting) {
    tasks.noteWithdrawal(record.name, (now) =>
      continueWithdrawal(record, answer?.names ?? [], addressOf(options), now),
    );
  }
  return true;
}
