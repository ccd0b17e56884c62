import { constants } from 'node:os';
import type { SessionMember } from '../pids.ts';

const SHELL = /^((a|ba|da|k|mk|z|fi)?sh|busybox)\b/;
const TIMEOUT = /^(g|gnu)?timeout$/;
/** Launchers that pass SIGTERM on to their child, and wait for it. npm adds its arguments to its process name. */
const FORWARDING_LAUNCHER = /^(g?make|uv|npm|tini|dumb-init)( |$)/;

/**
 * Returns the processes that get a task's stop signal now, parents first, so that no shell goes on to its next command.
 *
 * A worker such as RQ or Celery lets its jobs finish, so a child is left to its parent for as long as that runs. The signals that
 * the parent catches prove nothing, because Node.js, Go and Java catch SIGTERM even to end on it.
 *
 * @param members the processes of the task's session, without its wrapper
 * @param waiting those that have not had the signal
 */
export function findProcessesToSignal(
  members: readonly SessionMember[],
  waiting: readonly SessionMember[],
  signal: number,
): SessionMember[] {
  const pids = new Set(members.map(({ pid }) => pid));
  const due = new Set(waiting.filter(({ parent }) => !pids.has(parent)));
  for (const parent of due) {
    for (const child of waiting)
      if (child.parent === parent.pid && isSignalledWithParent(child, parent, signal)) due.add(child);
  }
  return [...due];
}

function isSignalledWithParent(child: SessionMember, parent: SessionMember, signal: number): boolean {
  // `timeout` creates its own process group, so its parent does not know that it would have to pass the signal on.
  if (TIMEOUT.test(child.name)) return true;
  if (child.group !== parent.group) return false;
  // A terminal sends signals such as SIGINT to a whole group, so launchers do not pass those on. A shell passes on none.
  return signal !== constants.signals.SIGTERM || SHELL.test(parent.program) || TIMEOUT.test(parent.name);
}

/** The processes of a task at the end of its grace period. */
export interface RemainingProcesses {
  readonly signal: number;
  readonly members: readonly SessionMember[];
  /** The members that were left to their parents, and have had no signal from the agent. */
  readonly spared: readonly SessionMember[];
  /** The members that got the signal late, when their parent or launcher had ended. */
  readonly orphans: readonly SessionMember[];
  /** The orphans that have had less than half of their grace period. */
  readonly recentOrphans: readonly SessionMember[];
}

export interface ExtensionPlan {
  readonly toSuspend: readonly SessionMember[];
  readonly toSignal: readonly SessionMember[];
}

/**
 * Decides which processes get the stop signal at the end of the task's grace period, and which are suspended first. A parent
 * must not run on, because a worker such as Celery acknowledges an unfinished job when it sees the job's process die.
 */
export function planExtension(remaining: RemainingProcesses): ExtensionPlan {
  const { members, spared, orphans, recentOrphans } = remaining;
  const others = members.filter((member) => !spared.includes(member) && !orphans.includes(member));
  const children = spared.filter((member) => !isWorkerBehindLauncher(member, remaining));
  const toSignal = withDescendants(children, others);
  const finishing = orphans.filter(
    (orphan) => recentOrphans.includes(orphan) || childrenOf(orphan, spared).length === 0,
  );
  const running = new Set([...toSignal, ...withDescendants(finishing, others)]);
  return { toSignal, toSuspend: members.filter((member) => !running.has(member)) };
}

/** True for a spared process that is treated like the task's main process: it is suspended, and its children get the signal. */
function isWorkerBehindLauncher(member: SessionMember, remaining: RemainingProcesses): boolean {
  const { members, spared, signal } = remaining;
  const parent = members.find(({ pid }) => pid === member.parent);
  const children = childrenOf(member, members);
  // A shell runs its trap only after its command has ended.
  if (!parent || children.length === 0 || SHELL.test(member.program)) return false;
  // Nothing shows whether an unknown launcher has passed the signal on, but Celery is known to lose its jobs if it runs on.
  if (isCelery(member) && !isCelery(parent) && children.some(isCelery)) return true;
  if (signal !== constants.signals.SIGTERM || !FORWARDING_LAUNCHER.test(parent.name)) return false;
  return !spared.includes(parent) || isWorkerBehindLauncher(parent, remaining);
}

function isCelery({ name }: SessionMember): boolean {
  return name.includes('celery');
}

function childrenOf({ pid }: SessionMember, candidates: readonly SessionMember[]): SessionMember[] {
  return candidates.filter(({ parent }) => parent === pid);
}

function withDescendants(roots: readonly SessionMember[], candidates: readonly SessionMember[]): SessionMember[] {
  const found = new Set(roots);
  for (const parent of found) for (const child of childrenOf(parent, candidates)) found.add(child);
  return [...found];
}
