import type { EpochMs } from '../time.ts';
import { type Account, accountOf } from './account.ts';
import { isNewerThanStored, NODE_FIELDS, type ReportTime, withFieldTimes, withReportedStatus } from './field-times.ts';
import type { NodeSpec } from './node.ts';
import { isScalerLabel, mergeShares, type Share, type Shares, sharesOf, splitByOwner } from './owners.ts';
import type { Profile } from './profile.ts';

/** The part of a profile that registrations write. */
export type NodeDescription = Omit<Profile, 'nodeId' | 'registeredAt' | 'events' | 'revision' | 'owners'> & {
  readonly shares: Shares;
};

/** A node after a registration. */
export interface Registration {
  readonly account: Account;
  readonly description: NodeDescription;
}

/** A node before a registration, and the incarnation that it gets if it is new. */
export interface NodeBeforeRegistration {
  readonly account: Account | undefined;
  readonly description: NodeDescription | undefined;
  readonly incarnation: string;
}

export function descriptionOf(profile: Profile | undefined): NodeDescription | undefined {
  if (!profile) return undefined;
  const { addresses, devices, labels, cores, reservedPorts, maxTasks } = profile;
  return { addresses, devices, labels, cores, reservedPorts, maxTasks, shares: sharesOf(profile) };
}

/** Applies an operator's registration. It replaces the labels and ports of all owners, and clears missed heartbeats. */
export function registeredByOperator(
  node: Omit<NodeBeforeRegistration, 'description'>,
  spec: NodeSpec,
  now: EpochMs,
): Registration {
  const { account, description } = registered(node, spec, splitByOwner(spec, 'operator'), now);
  return { account: withFieldTimes(account, NODE_FIELDS, now), description };
}

/** Applies the node scaler's registration: status, capacity and its own labels. Existing cores and devices are kept. */
export function registeredByScaler(node: NodeBeforeRegistration, spec: NodeSpec, now: EpochMs): Registration {
  const { cores, devices, maxTasks, shares } = node.description ?? { ...spec, shares: {} };
  const whole = { ...spec, cores, devices, maxTasks: maxTasks ?? undefined };
  const { account, description } = registered(node, whole, { ...shares, scaler: shareOf(spec) }, now);
  const withNewStatus = withReportedStatus(withStatusOf(node.account, account), spec.status ?? 'ready');
  return { account: withFieldTimes(withNewStatus, ['status', 'capacity'], now), description };
}

/** An agent's registration sets the fields that nobody has set since it was sent. Undefined if there is a newer one. */
export function registeredByAgent(
  node: NodeBeforeRegistration,
  spec: NodeSpec,
  time: ReportTime,
): Registration | undefined {
  const before = node.account;
  if (!isNewerThanStored(before, 'description', time)) return undefined;
  const capacity = before && !isNewerThanStored(before, 'capacity', time) ? before.capacity : spec.capacity;
  // Drop the node scaler's labels, with which an agent could get another machine terminated or its node adopted.
  const labels = Object.fromEntries(Object.entries(spec.labels).filter(([name]) => !isScalerLabel(name)));
  const shares = { ...node.description?.shares, agent: { ...shareOf(spec), labels } };
  const { account, description } = registered(node, { ...spec, capacity }, shares, time.at);
  const kept = withStatusOf(before, account);
  const withNewStatus = isNewerThanStored(before, 'status', time)
    ? withReportedStatus(kept, spec.status ?? 'ready')
    : kept;
  return { account: withFieldTimes(withNewStatus, NODE_FIELDS, time), description };
}

function registered(
  node: Omit<NodeBeforeRegistration, 'description'>,
  spec: NodeSpec,
  shares: Shares,
  at: EpochMs,
): Registration {
  const combined = mergeShares(shares);
  const account = accountOf({ ...spec, ...combined }, node.account, node.incarnation);
  const { cores, devices, maxTasks = null } = spec;
  return {
    // Revisions start at the current time, so that a recreated node's profile is not mistaken for the old one.
    account: node.account ? account : { ...account, profile: at },
    description: { ...combined, cores, devices, maxTasks, shares },
  };
}

function shareOf({ labels, reservedPorts, addresses }: Share): Share {
  return { labels, reservedPorts, addresses };
}

/** Returns `account` with the status and the missed-heartbeat record of `before`. */
function withStatusOf(before: Account | undefined, account: Account): Account {
  if (!before) return account;
  const silence = before.agent?.silence;
  return { ...account, status: before.status, ...(silence ? { agent: { ...account.agent, silence } } : {}) };
}
