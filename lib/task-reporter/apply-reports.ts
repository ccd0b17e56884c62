import type { NodeId, PoolName } from '../ids.ts';
import { hasHeartbeats, type Pool } from '../model/pool.ts';
import { descriptionOf } from '../model/registration.ts';
import { expectsHeartbeats } from '../model/signs-of-life.ts';
import { isTerminal } from '../model/task-states.ts';
import { countsAgentRejections, withAgentRejections } from './agent-rejections.ts';
import { forEachAtOnce, withRetries } from './attempts.ts';
import { decideNode, type NodeDecision } from './decide-node.ts';
import { addressOf, decideTasks, endsThatFit, type TasksDecision } from './decide-tasks.ts';
import { MachineElsewhereError, NotRegisteredYetError, type ReporterContext, type Stored } from './ports.ts';
import {
  type NodeMessage,
  PROBE,
  type ReportMessage,
  type ReportRejection,
  readReportMessage,
} from './report-message.ts';

/** The messages of a batch that are not done, by their ids. All others can be deleted. */
export interface ReportsOutcome {
  /** Messages that must come again, with the error. Their reports may have been applied in part. */
  readonly failed: ReadonlyMap<string, unknown>;
  /** Messages that name no node, with the reason. They can never be applied. */
  readonly unusable: ReadonlyMap<string, string>;
  /** Messages that are done, but hold an invalid report, with the reason. An operator must get to see them. */
  readonly invalid: ReadonlyMap<string, string>;
}

interface Batch extends ReporterContext {
  readonly failed: Map<string, unknown>;
}

/** The messages of one node in a batch. */
interface NodeWork {
  readonly pool: Pool;
  readonly nodeId: NodeId;
  readonly messages: readonly NodeMessage[];
  /** The items that were read for the whole pool. Only the first round decides on them. */
  stored: Stored | undefined;
  /** True once a round has found that watchers must look at the node. */
  wakes: boolean;
  /** Set once the database has rejected the node's registration. */
  machineProblem?: string;
}

/**
 * Applies a batch of the reports queue. Each pool is read once; then each node is written on its own, so that a failure
 * of one touches no other. Messages may come twice, at the same time, and in any order.
 */
export async function applyReports(
  messages: readonly ReportMessage[],
  context: ReporterContext,
): Promise<ReportsOutcome> {
  const batch: Batch = { ...context, failed: new Map() };
  const unusable = new Map<string, string>();
  const usable: NodeMessage[] = [];
  for (const message of messages) {
    if (message.body === PROBE) {
      await orFail(
        batch,
        [message],
        withRetries(batch, () => batch.store.probed(message.sentAt)),
      );
      continue;
    }
    const read = readReportMessage(message);
    if ('code' in read) {
      unusable.set(message.messageId, read.reason);
      tellRejections(batch, message, [read]);
    } else {
      usable.push(read);
    }
  }
  const pools = groupsBy(usable, 'pool');
  await Promise.all(pools.map(([name, own]) => orFail(batch, own, applyToPool(batch, name, own))));
  const flawed = usable.filter(({ messageId, invalid }) => invalid.length > 0 && !batch.failed.has(messageId));
  const reasons = flawed.map(
    ({ messageId, invalid }) => [messageId, invalid.map(({ reason }) => reason).join('; ')] as const,
  );
  return { failed: batch.failed, unusable, invalid: new Map(reasons) };
}

async function applyToPool(batch: Batch, name: PoolName, messages: readonly NodeMessage[]): Promise<void> {
  const pool = await withRetries(batch, () => batch.store.readPool(name));
  if (!pool) {
    const reason = `there is no pool ${name}; register it first, or correct the name`;
    for (const message of messages) {
      tellRejections(batch, message, [{ messageId: message.messageId, code: 'pool-not-found', reason }]);
    }
    return;
  }
  const stored = await withRetries(batch, () => readFor(batch, pool, messages));
  const nodes = groupsBy(messages, 'nodeId').map(([nodeId, own]): NodeWork => {
    return { pool, nodeId, messages: own, stored, wakes: false };
  });
  await Promise.all(nodes.map((work) => orFail(batch, work.messages, applyToNode(batch, work))));
  const changed = nodes.filter(({ wakes }) => wakes).map(({ nodeId }) => nodeId);
  if (changed.length > 0) await withRetries(batch, () => batch.store.wake(pool, changed));
}

function readFor({ store }: Batch, pool: Pool, messages: readonly NodeMessage[]): Promise<Stored> {
  const accounts = messages.map(({ nodeId }) => nodeId);
  const tasks = messages.flatMap((message) =>
    message.reports.flatMap(({ report }) => (report.kind === 'task' ? [addressOf(message, report)] : [])),
  );
  const rejecting = messages.filter(({ reports }) =>
    reports.some(({ report }) => report.kind === 'task' && report.state === 'rejected'),
  );
  const windows = countsAgentRejections(pool) ? rejecting.map(({ nodeId }) => nodeId) : [];
  const nodesWith = (kinds: readonly string[]) =>
    messages
      .filter(({ reports }) => reports.some(({ report }) => kinds.includes(report.kind)))
      .map(({ nodeId }) => nodeId);
  // Without heartbeats, the labels decide whose sign of life is stored.
  const profiles = hasHeartbeats(pool) ? nodesWith(['registration']) : accounts;
  return store.read(pool, {
    accounts,
    profiles,
    tasks,
    windows,
    removals: nodesWith(['registration', 'status', 'capacity']),
  });
}

async function applyToNode(batch: Batch, work: NodeWork): Promise<void> {
  let round: Round;
  do round = await withRetries(batch, () => runRound(batch, work));
  while (round.endsLeft > 0);

  const { node, tasks } = round;
  for (const [messageId, error] of tasks.damaged) batch.failed.set(messageId, error);
  for (const message of work.messages) {
    if (node.early.has(message.messageId) && !batch.failed.has(message.messageId)) {
      batch.failed.set(message.messageId, new NotRegisteredYetError(work.pool.pool, work.nodeId));
      // It was told when it first came.
      if (message.redelivered) continue;
    }
    tellRejections(batch, message, [...message.invalid, ...node.rejections, ...tasks.rejections]);
  }
}

interface Round {
  readonly node: NodeDecision;
  readonly tasks: TasksDecision;
  /** Ends that did not fit into the transaction. */
  readonly endsLeft: number;
}

/** Reads a node, decides, and writes. A further round finds the reports that this one has applied to be repeated. */
async function runRound(batch: Batch, work: NodeWork): Promise<Round> {
  const { store } = batch;
  const { nodeId, messages, machineProblem } = work;
  const { pool, stored } = await stateFor(batch, work);
  const before = stored.account(nodeId);
  const removedAt = stored.removedAt(nodeId);
  const profile = before && stored.profile(nodeId);
  const now = batch.clock();
  const node = decideNode(
    {
      pool,
      nodeId,
      now,
      account: before,
      description: descriptionOf(profile),
      incarnation: batch.newIncarnation(),
      machineProblem,
      removedAt,
    },
    messages,
  );
  const tasks = decideTasks({ pool: pool.pool, nodeId }, node.taskReports, stored);
  batch.ended?.(tasks.endedBefore, tasks.lastLinesOf);
  const account = node.account === before ? undefined : node.account;
  // Repeated reports wake too: the invocation that applied them may have died before it woke anybody.
  const mayHaveReconnected = node.heardAt !== undefined && messages.some(({ redelivered }) => redelivered);
  work.wakes ||=
    account !== undefined ||
    node.reportsNode ||
    mayHaveReconnected ||
    node.taskReports.some(({ report }) => isTerminal(report.state));

  // The sign of life comes first, so that a node whose other writes fail is not taken for dead. A new node gets
  // none, since its registration may still be rejected; its time begins with its next report or the next check.
  const heardAt = expectsHeartbeats(pool, node.description ?? profile) ? node.heardAt : undefined;
  if (before && heardAt !== undefined) await store.heard(pool, nodeId, heardAt);
  // Whoever sees a task run finds its digest. If that write fails, the states are still written, and the message returns.
  for (const [template, { digest, messageId }] of tasks.digests) {
    await orFail(
      batch,
      [{ messageId }],
      withRetries(batch, () => store.storeDigest(pool, template, digest)),
    );
  }
  for (const [template, { paths, messageId }] of tasks.imageVolumes) {
    await orFail(
      batch,
      [{ messageId }],
      withRetries(batch, () => store.storeImageVolumes(pool, template, paths)),
    );
  }
  const ends = endsThatFit(tasks.ends);
  if (account || ends.length > 0) {
    const registration = node.description && { description: node.description, basedOn: profile?.revision, before };
    const commit = { nodeId, account, registration, events: node.nodeEvents, ends };
    const counted = withAgentRejections(commit, pool, stored, now);
    await store.commit(pool, counted.commit, now).catch((error: unknown) => {
      if (error instanceof MachineElsewhereError) work.machineProblem = error.message;
      throw error;
    });
    batch.count('applied', node.applied + ends.length);
    batch.ended?.(
      ends.map(({ image }) => image),
      tasks.lastLinesOf,
    );
    for (const event of node.events) batch.tell(event);
    for (const change of node.stated) batch.stated?.(change);
    if (counted.event) batch.tell(counted.event);
    // No check runs in a pool without heartbeats, so a machine that dies before its next report would never be missed.
    if (!before && !hasHeartbeats(pool) && heardAt !== undefined) await store.heard(pool, nodeId, heardAt);
  }
  await forEachAtOnce(tasks.advances, async (change) => {
    await store.writeTask(change);
    batch.count('applied', 1);
  });
  return { node, tasks, endsLeft: tasks.ends.length - ends.length };
}

async function stateFor(batch: Batch, work: NodeWork): Promise<{ pool: Pool; stored: Stored }> {
  const { pool, stored, messages } = work;
  work.stored = undefined;
  if (stored) return { pool, stored };
  // The round before may have failed because the pool's marks have changed.
  const present = countsAgentRejections(pool) ? ((await batch.store.readPool(pool.pool)) ?? pool) : pool;
  return { pool: present, stored: await readFor(batch, present, messages) };
}

/** Rejections that one event lists. Ten events must fit into the 256 KB of one request. */
const LISTED_REJECTIONS = 10;

/** Tells those of `all` that are about `message`, in one event. */
function tellRejections(batch: Batch, message: ReportMessage | NodeMessage, all: readonly ReportRejection[]): void {
  const { messageId, sender } = message;
  const own = all.filter((rejection) => rejection.messageId === messageId);
  if (own.length === 0) return;
  const node = 'pool' in message ? { pool: message.pool, nodeId: message.nodeId } : {};
  const rejections = own.slice(0, LISTED_REJECTIONS).map(({ place, code, reason }) => ({ place, code, reason }));
  batch.tell({
    type: 'Report Rejected',
    detail: { ...node, messageId, sender, rejections, rejectedCount: own.length },
  });
}

async function orFail(
  { failed }: Batch,
  messages: readonly Pick<ReportMessage, 'messageId'>[],
  work: Promise<void>,
): Promise<void> {
  try {
    await work;
  } catch (error) {
    for (const { messageId } of messages) failed.set(messageId, error);
  }
}

function groupsBy<K extends 'pool' | 'nodeId'>(messages: readonly NodeMessage[], key: K) {
  const groups = new Map<NodeMessage[K], NodeMessage[]>();
  for (const message of messages) groups.set(message[key], [...(groups.get(message[key]) ?? []), message]);
  return [...groups];
}
