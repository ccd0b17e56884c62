import type { NodeId } from '../ids.ts';
import { type Account, withCapacity } from '../model/account.ts';
import { isNewerThanStored, type ReportTime, withFieldTimes, withReportedStatus } from '../model/field-times.ts';
import type { Pool } from '../model/pool.ts';
import type { NodeEvent } from '../model/profile.ts';
import { type NodeDescription, registeredByAgent } from '../model/registration.ts';
import type { EpochMs } from '../time.ts';
import type { ReporterEvent, StatedStatus } from './events.ts';
import type { NodeReport, TaskReport } from './report.ts';
import type { NodeMessage, Received, ReportMessage, ReportRejection } from './report-message.ts';
import { registrationProblem, senderProblem } from './senders.ts';
import { reconnected } from './silence.ts';

/** A node as it was read. */
export interface ReportedNode {
  readonly pool: Pool;
  readonly nodeId: NodeId;
  readonly account: Account | undefined;
  /** Its profile. It is sure to be read only if a message holds a registration. */
  readonly description: NodeDescription | undefined;
  readonly now: EpochMs;
  /** The incarnation that the node gets if it is registered for the first time. */
  readonly incarnation: Account['incarnation'];
  /** The reason why the database has rejected the node's registration, if it has. */
  readonly machineProblem?: string | undefined;
  /** When a node of this name was last removed. Earlier node reports are about that one. */
  readonly removedAt?: EpochMs | undefined;
}

/** The effect of some messages on their node, apart from its tasks. */
export interface NodeDecision {
  /** The account afterwards: the same object if nothing changes, else its next version. */
  account: Account | undefined;
  /** The profile afterwards, if a registration took effect. */
  description?: NodeDescription;
  /** The newest sign of life. */
  heardAt?: EpochMs;
  /** Node reports that take effect. */
  applied: number;
  /** True if a node report comes from the right sender, even one that is repeated. */
  reportsNode: boolean;
  /** The task reports that come from the right sender, the oldest first. */
  readonly taskReports: Received<TaskReport>[];
  readonly rejections: ReportRejection[];
  /** The messages with a rejected report that would count after a registration that may still be on its way. */
  readonly early: Set<string>;
  readonly nodeEvents: NodeEvent[];
  readonly events: ReporterEvent[];
  readonly stated: StatedStatus[];
}

/** Decides which reports count, and applies those about the node itself in the order in which they were sent. */
export function decideNode(node: ReportedNode, messages: readonly NodeMessage[]): NodeDecision {
  const decision: NodeDecision = {
    account: node.account,
    applied: 0,
    reportsNode: false,
    taskReports: [],
    rejections: [],
    early: new Set(),
    nodeEvents: [],
    events: [],
    stated: [],
  };
  for (const message of messages.toSorted((a, b) => a.sentAt - b.sentAt)) {
    const { messageId } = message;
    // An empty message is judged like a report, as a heartbeat.
    for (const received of message.reports.length > 0 ? message.reports : [undefined]) {
      const present = { ...node, account: decision.account };
      const problem = problemOf(present, message, received);
      if (problem) {
        decision.rejections.push({ messageId, place: received?.place, ...problem });
        if (received && isEarly(present, received)) decision.early.add(messageId);
        continue;
      }
      enterSignOfLife(decision, node, message);
      if (!received) continue;
      const { report } = received;
      if (report.kind === 'task') decision.taskReports.push({ ...received, report });
      else enterNodeReport(decision, node, { ...received, report });
    }
  }
  if (decision.account && decision.account !== node.account) {
    decision.account = { ...decision.account, version: (node.account?.version ?? 0) + 1 };
  }
  return decision;
}

function problemOf(
  { pool, nodeId, account, machineProblem }: ReportedNode,
  { sender, sentAt }: ReportMessage,
  received: Received | undefined,
): Pick<ReportRejection, 'code' | 'reason'> | undefined {
  const kind = received?.report.kind;
  const reason =
    kind === 'registration'
      ? registrationProblem(sender, nodeId, pool.settings)
      : senderProblem(sender, sentAt, account, pool.settings);
  if (reason !== undefined) return { code: 'wrong-sender', reason };
  if (kind === 'registration') {
    return machineProblem === undefined ? undefined : { code: 'machine-taken', reason: machineProblem };
  }
  // A task can end after its node was removed.
  if (account || kind === 'task') return undefined;
  return { code: 'node-not-found', reason: `there is no node ${nodeId} in pool ${pool.pool}; register it first` };
}

/** True if a rejected report may have overtaken the registration that makes it count. */
function isEarly({ pool, nodeId, account, removedAt }: ReportedNode, { message, report }: Received): boolean {
  const { sender, sentAt } = message;
  if (report.kind === 'registration' || (removedAt !== undefined && sentAt <= removedAt)) return false;
  // An operator may register any sender, but has no reason to come late.
  return (
    registrationProblem(sender, nodeId, pool.settings) === undefined &&
    isNewerThanStored(account, 'description', sentAt)
  );
}

function enterSignOfLife(decision: NodeDecision, { pool, now }: ReportedNode, { sentAt }: ReportMessage): void {
  decision.heardAt = sentAt;
  const step = decision.account && reconnected(pool, decision.account, sentAt, now);
  if (!step) return;
  decision.account = step.account;
  decision.nodeEvents.push(step.nodeEvent);
  decision.events.push(step.event);
}

function enterNodeReport(decision: NodeDecision, node: ReportedNode, received: Received<NodeReport>): void {
  const { message, place, report } = received;
  const before = decision.account;
  const time = { at: message.sentAt, place, message: message.messageId.slice(-MESSAGE_ID_KEPT) };
  decision.reportsNode = true;
  if (node.removedAt !== undefined && message.sentAt <= node.removedAt) return;

  const after =
    report.kind === 'registration'
      ? registered(decision, node, { ...received, report }, time)
      : before && changed(before, report, time);
  if (!after) return;
  decision.account = after;
  decision.applied++;
  if (before && before.status !== after.status) {
    decision.nodeEvents.push({ at: message.sentAt, message: `status ${after.status}, was ${before.status}` });
    decision.stated.push({
      pool: node.pool.pool,
      nodeId: node.nodeId,
      at: message.sentAt,
      status: after.status,
      was: before.status,
    });
  }
}

/** Characters of a message's id that tell it from the other messages of its node and millisecond. */
const MESSAGE_ID_KEPT = 8;

type Registration = Extract<NodeReport, { kind: 'registration' }>;

/** The time is noted even if the value stays, because an older report that says otherwise may still come. */
function changed(account: Account, report: Exclude<NodeReport, Registration>, time: ReportTime): Account | undefined {
  if (!isNewerThanStored(account, report.kind, time)) return undefined;
  const after =
    report.kind === 'capacity' ? withCapacity(account, report.capacity) : withReportedStatus(account, report.status);
  return withFieldTimes(after, [report.kind], time);
}

function registered(
  decision: NodeDecision,
  node: ReportedNode,
  { message, report }: Received<Registration>,
  time: ReportTime,
): Account | undefined {
  const { kind: _kind, ...described } = report;
  const { sender } = message;
  const { nodeId, incarnation } = node;
  const { pool, settings } = node.pool;
  // Only a verified sender names one machine. Trusted agents may all share a key.
  const machineId = settings.agents === 'verified' ? sender : undefined;
  const present = { account: decision.account, description: decision.description ?? node.description, incarnation };
  const after = registeredByAgent(present, { ...described, pool, nodeId, sender, machineId }, time);
  if (!after) return undefined;
  const { account } = after;
  decision.description = after.description;
  const before = decision.account?.agent;
  if (before?.sender === undefined || before.sender === sender) return account;
  // One change of the sender is a new session or a new machine. A change back is two machines.
  if (before.formerSender === sender) {
    decision.events.push({ type: 'Node Cloned', detail: { pool, nodeId, senders: [before.sender, sender] } });
  }
  return { ...account, agent: { ...account.agent, formerSender: before.sender } };
}
