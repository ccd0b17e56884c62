import { canonicalJson } from '../../hash.ts';
import type { NodeSpecInput, NodeStatus } from '../../model/node.ts';
import { amountOfQuantity } from '../../model/quantity.ts';
import { checkOrder, isResourceName, type Resources } from '../../model/resources.ts';
import { BOUNDS } from '../../settings/settings.ts';
import { ec2InstanceOf, instanceOf } from '../state/membership.ts';
import type { ObservedNode, RegisteredNode } from '../state/observation.ts';

/** Translates nodes of a cluster to nodes of Berth. */

/**
 * The labels in Berth that say who registered a node. Nodes of others are never changed. They are written together
 * with the rest of the node, and disappear when somebody else registers it.
 */
export const BERTH_LABELS = {
  /** Cluster and GameServerNode that registered the node. */
  registeredBy: 'berth/registered-by',
  uid: 'berth/node-uid',
  /**
   * The instance id. A node's name does not identify its machine, because on AWS it derives from a reusable IP address.
   */
  instance: 'berth/instance',
  /** Identifies the machine if there is no instance id. */
  machine: 'berth/machine',
  /** Set if the scaler began the drain. It never cancels a drain that somebody else began. */
  drained: 'berth/drained-by-cordon',
} as const;

const RESERVED_PREFIX = 'berth/';

/** The value of label `registeredBy`. */
export function registrarOf(cluster: string, object: string): string {
  return `${cluster}/${object}`;
}

export function isRegisteredBy(registrar: string, { labels }: RegisteredNode): boolean {
  return labels[BERTH_LABELS.registeredBy] === registrar;
}

/** The fields that identify a node's machine. */
export type MachineIdentity = Pick<ObservedNode, 'uid' | 'providerId' | 'machineId'>;

/**
 * Compares the machine of `node` with the registered one. A kubelet that registers again changes the uid, so a
 * different uid alone does not mean another machine.
 */
export function compareMachine({ labels }: RegisteredNode, node: MachineIdentity): 'same' | 'other' | 'unclear' {
  const [was, is] = [labels[BERTH_LABELS.instance], instanceOf(node)];
  if (was !== undefined && is !== undefined) return was === is ? 'same' : 'other';
  if (labels[BERTH_LABELS.uid] === node.uid) return 'same';
  const machine = labels[BERTH_LABELS.machine];
  if (machine === undefined || node.machineId === undefined) return 'unclear';
  return machine === shortMachineId(node.machineId) ? 'same' : 'other';
}

export function isMachineOf(registered: RegisteredNode, node: MachineIdentity): boolean {
  return compareMachine(registered, node) === 'same';
}

/** Truncates a machine id to the maximum length of a label. */
function shortMachineId(machineId: string): string {
  return machineId.slice(0, BOUNDS.labelLength);
}

/** A node of the pool after the actions of a tick. */
export interface PresentNode {
  readonly node: ObservedNode;
  /** True if no new task may be placed on it. */
  readonly drain: boolean;
}

/**
 * The spec to register `present` with in `pool`. It does not contain the eligibility, which therefore stays as it is.
 * `before` is the present registration.
 */
export function specOf(
  { node, drain }: PresentNode,
  pool: string,
  registrar: string,
  before: RegisteredNode | undefined,
): NodeSpecInput {
  const ownLabels = {
    [BERTH_LABELS.registeredBy]: registrar,
    [BERTH_LABELS.uid]: node.uid,
    ...machineLabels(node),
  };
  const drained = drainOf(drain, registrar, before);
  const instance = instanceOf(node);
  return {
    nodeId: node.name,
    // The role session name of an instance profile is the instance id, so this matches only that machine.
    sender: ec2InstanceOf(node) && `*:${instance}`,
    machineId: instance ?? (node.providerId?.slice(-BOUNDS.labelLength) || undefined),
    pool,
    capacity: capacityOf(node.allocatable),
    status: node.ready ? 'ready' : 'down',
    ...drained.spec,
    labels: { ...labelsOf(node.labels), ...ownLabels, ...drained.labels },
  };
}

/** The registration `before`, with status `status` and drained by this object, so that it takes no new tasks. */
export function drainedSpecOf(
  before: RegisteredNode,
  pool: string,
  registrar: string,
  status: NodeStatus,
): NodeSpecInput {
  const { nodeId, capacity, labels } = before;
  const { spec, labels: drainLabels } = drainOf(true, registrar, before);
  return { nodeId, pool, capacity, status, ...spec, labels: { ...labels, ...drainLabels } };
}

/** True if registering `spec` would change `before`. */
export function differs({ capacity, labels, status, drain }: NodeSpecInput, before: RegisteredNode): boolean {
  const wanted = { capacity, labels, status, drain: drain ?? before.drain };
  const { capacity: had, labels: named, status: was, drain: drains } = before;
  return canonicalJson(wanted) !== canonicalJson({ capacity: had, labels: named, status: was, drain: drains });
}

interface DrainFields {
  readonly spec: { readonly drain?: boolean };
  readonly labels: Readonly<Record<string, string>>;
}

function drainOf(wanted: boolean, registrar: string, before: RegisteredNode | undefined): DrainFields {
  const ours = before?.labels[BERTH_LABELS.drained] !== undefined;
  if (!wanted) return { spec: ours ? { drain: false } : {}, labels: {} };
  const drainedByOthers = before?.drain === true && !ours;
  return { spec: { drain: true }, labels: drainedByOthers ? {} : { [BERTH_LABELS.drained]: registrar } };
}

/** Berth's names and units (docs/workers.md). All other resources are counted in whole units. */
const RESOURCES = {
  cpu: ['cpu', 'thousandths'],
  memory: ['memory', 'mebibytes'],
  'ephemeral-storage': ['disk', 'mebibytes'],
} as const;

function capacityOf(allocatable: ObservedNode['allocatable']): Resources {
  const amounts = new Map<string, number>();
  for (const [name, quantity] of Object.entries(allocatable)) {
    const known = Object.hasOwn(RESOURCES, name) ? RESOURCES[name as keyof typeof RESOURCES] : undefined;
    const [resource, unit] = known ?? ([name, 'ones'] as const);
    const amount = amountOfQuantity(quantity, unit);
    if (amount !== undefined && isResourceName(resource)) amounts.set(resource, amount);
  }
  const names = checkOrder(amounts.keys()).slice(0, BOUNDS.resourcesPerNode);
  return Object.fromEntries(names.map((name) => [name, amounts.get(name) ?? 0]));
}

/** The characters of Kubernetes labels. One label of another form would make Berth reject the whole request. */
const LABEL_NAME = /^[A-Za-z0-9][A-Za-z0-9_./-]*$/;
const LABEL_VALUE = /^[A-Za-z0-9_.-]*$/;

/**
 * The node's Kubernetes labels that Berth can store beside its own. If there are too many, the first by name are kept.
 */
function labelsOf(labels: ObservedNode['labels']): Record<string, string> {
  const fits = ([name, value]: readonly [string, string]) =>
    !name.startsWith(RESERVED_PREFIX) &&
    LABEL_NAME.test(name) &&
    LABEL_VALUE.test(value) &&
    Math.max(name.length, value.length) <= BOUNDS.labelLength;
  const room = BOUNDS.labelsPerNode - Object.keys(BERTH_LABELS).length;
  const sorted = Object.entries(labels)
    .filter(fits)
    .sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(sorted.slice(0, room));
}

function machineLabels(node: MachineIdentity): Record<string, string> {
  const instance = instanceOf(node);
  if (instance !== undefined) return { [BERTH_LABELS.instance]: instance };
  return node.machineId === undefined ? {} : { [BERTH_LABELS.machine]: shortMachineId(node.machineId) };
}
