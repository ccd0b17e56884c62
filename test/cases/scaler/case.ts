import * as z from 'zod/mini';
import { AWS_EVENT_KINDS } from '../../../sim/eks/aws-events.ts';
import { AWS_STATUSES, grpcCode, KUBERNETES_REASONS } from '../../doubles/scaler/faults.ts';
import { caseObject, type Misshapen, prepared, shaped } from '../shape.ts';

/** The format of the cases in `test/cases/data/node-scaler.json`. */

const text = z.optional(z.string());
const flag = z.optional(z.boolean());
const texts = z.optional(z.array(z.string()));
const textsByName = z.optional(z.record(z.string(), z.string()));
const textOrNull = z.optional(z.nullable(z.string()));

/** A plain text is the key of a taint. */
const taint = prepared(
  (one) => (typeof one === 'string' ? { key: one } : one),
  caseObject({ key: z.string(), value: text, effect: z._default(z.string(), 'NoSchedule') }),
);

const node = caseObject({
  name: z.string(),
  uid: text,
  unschedulable: flag,
  /** `none`, `admin`, `scaler`, or the name of another GameServerNode. */
  cordonedBy: text,
  cordonedAt: text,
  pendingDelete: text,
  ready: flag,
  /** Default: the first tick that finds the node not ready. */
  notReadySince: text,
  /** The status of each condition but Ready. */
  conditions: textsByName,
  finalizers: texts,
  providerID: text,
  zone: text,
  createdAt: text,
  scaleDownDisabled: flag,
  /** Name of the Auto Scaling group of its machine, if that is not the one of the case. */
  instanceGroup: text,
  labels: textsByName,
  annotations: textsByName,
  taints: z._default(z.array(taint), []),
  deletionTimestamp: textOrNull,
});
export type NodeCase = z.output<typeof node>;

const gameServer = caseObject({
  name: z.string(),
  namespace: text,
  node: textOrNull,
  state: z.string(),
  uid: text,
  resourceVersion: text,
  deletionTimestamp: textOrNull,
  devAddress: text,
  counters: z.optional(z.record(z.string(), z.number())),
  lists: z.optional(z.record(z.string(), z.array(z.string()))),
  fleet: text,
  evictionSafe: z.optional(z.enum(['Always', 'OnUpgrade', 'Never'])),
});
export type GameServerCase = z.output<typeof gameServer>;

const pod = caseObject({
  name: z.string(),
  namespace: text,
  node: textOrNull,
  kind: z.optional(z.enum(['game', 'daemonset', 'mirror', 'other'])),
  phase: text,
  labels: textsByName,
  annotations: textsByName,
  terminating: flag,
  /** Above 0, an evicted pod stays until `podGone`. Default: it is gone at once. */
  graceSeconds: z.optional(z.number()),
  /** Gives the pod a disruption budget of its own, which allows so many evictions. */
  disruptionsAllowed: z.optional(z.number()),
  /** Since when no node takes it. */
  unschedulableSince: text,
});
export type PodCase = z.output<typeof pod>;

const providerFields = {
  kind: text,
  status: text,
  min: z.optional(z.number()),
  max: z.optional(z.number()),
  desired: z.optional(z.number()),
  instances: z.optional(z.array(caseObject({ id: z.string(), state: z.string() }))),
  suspendedProcesses: texts,
  /** The taints that the node group gives its nodes. */
  taints: z.optional(z.array(taint)),
  protectedFromScaleIn: texts,
  activities: z.optional(z.array(caseObject({ status: z.string(), message: text }))),
};
/** The fields are those of the first group in `config.nodegroups`. `nodegroups` has the others by name. */
const provider = caseObject({
  ...providerFields,
  nodegroups: z.optional(z.record(z.string(), caseObject(providerFields))),
});
export type ProviderCase = z.output<typeof provider>;

/** An answer of the outside that the doubles know. */
function answer(isKnown: (code: string) => boolean) {
  return z.optional(z.string().check(z.refine(isKnown, { error: 'not an answer that the runner knows' })));
}
const kubernetesError = answer((code) =>
  ['Timeout', 'AdmissionDenied', ...Object.keys(KUBERNETES_REASONS)].includes(code),
);
const providerError = answer(
  (code) =>
    ['Timeout', 'InstanceIdNotFound'].includes(code) ||
    Object.hasOwn(KUBERNETES_REASONS, code) ||
    Object.hasOwn(AWS_STATUSES, code) ||
    grpcCode(code) !== undefined,
);

const kubernetesFault = { node: text, name: text, error: kubernetesError, message: text };
const CRASHES = ['ledger', 'uncordon', 'cordon', 'increase', 'deleteGameServer', 'providerDelete', 'deleteNode'];

const fault = z.discriminatedUnion('op', [
  caseObject({
    op: z.literal('list'),
    resource: z.optional(z.enum(['nodes', 'pods', 'gameservers'])),
    error: kubernetesError,
    message: text,
    /** False: the list is begun again and then succeeds. */
    fatal: flag,
  }),
  caseObject({
    op: z.enum(['readNode', 'podsOn', 'cordon', 'uncordon', 'annotate', 'readGameServer', 'ledger']),
    ...kubernetesFault,
  }),
  /** `replaced`: another node has its name by now. */
  caseObject({ op: z.literal('deleteNode'), ...kubernetesFault, replaced: flag }),
  caseObject({
    op: z.literal('deleteGameServer'),
    ...kubernetesFault,
    /** The scaler leaves a throttled call to the next tick, which is later than any such pause. */
    retryAfterSeconds: z.optional(z.number()),
    // biome-ignore lint/suspicious/noThenProperty: the name that the files have for the server's state after the call.
    then: z.optional(caseObject({ state: text, resourceVersion: text })),
  }),
  caseObject({
    op: z.enum(['describe', 'inspect', 'locate', 'increase', 'providerDelete']),
    node: text,
    instance: text,
    error: providerError,
    message: text,
    /** False: nobody knows whether the call was carried out. */
    definite: flag,
    /** The reason that the status is to show; `expect` has it as well. */
    reason: text,
  }),
  caseObject({
    op: z.literal('validate'),
    reason: z.enum(['InvalidConfig', 'ProviderUnreachable']),
    error: providerError,
    errors: texts,
  }),
  /** Another run holds the lease during the tick. */
  caseObject({ op: z.literal('acquireLock') }),
  caseObject({ op: z.literal('crash'), after: z.enum(CRASHES) }),
  caseObject({ op: z.literal('recheck'), node: z.string(), result: z.literal('gamePodPresent') }),
]);
export type FaultCase = z.output<typeof fault>;

const expectation = caseObject({
  uncordoned: texts,
  cordoned: texts,
  increaseBy: z.optional(z.nullable(z.number())),
  gameServersDeleted: texts,
  podsEvicted: texts,
  nodesDeleted: texts,
  instancesDeleted: texts,
  errors: texts,
  /** `conditions` has the reason by type. */
  status: z.optional(
    caseObject({ effectiveTarget: z.optional(z.nullable(z.number())), targetSource: text, conditions: textsByName }),
  ),
});
export type ScalerExpectation = z.output<typeof expectation>;

const spec = z.record(z.string(), z.unknown());
export type SpecCase = z.output<typeof spec>;

const change = {
  name: z.string(),
  state: text,
  node: text,
  deletionTimestamp: text,
  resourceVersion: text,
  counters: gameServer.shape.counters,
};
const step = z.discriminatedUnion('event', [
  caseObject({
    event: z.literal('tick'),
    tick: z.number(),
    at: text,
    /** The event that causes the tick. An earlier tick must have seen its instance. */
    awsEvent: z.optional(caseObject({ kind: z.enum(AWS_EVENT_KINDS), instance: z.string() })),
    inject: z._default(z.array(fault), []),
    expect: z._default(expectation, {}),
  }),
  caseObject({ event: z.literal('specChanged'), spec }),
  caseObject({ event: z.literal('providerChanged'), provider }),
  caseObject({ event: z.literal('instanceChanged'), id: z.string(), state: z.string() }),
  caseObject({ event: z.literal('instanceGone'), id: z.string() }),
  caseObject({ event: z.enum(['nodeJoined', 'nodeChanged']), node }),
  caseObject({ event: z.literal('nodeGone'), node: text, name: text }),
  caseObject({ event: z.literal('podAdded'), pod }),
  caseObject({ event: z.literal('podGone'), pod: text, name: text }),
  caseObject({ event: z.literal('gameServerAdded'), gameServer }),
  caseObject({ event: z.literal('gameServerGone'), name: z.string() }),
  caseObject({ event: z.literal('gameServerChanged'), ...change }),
]);
type ScalerStep = z.output<typeof step>;
export type ScalerTick = Extract<ScalerStep, { event: 'tick' }>;
export type ScalerEvent = Exclude<ScalerStep, ScalerTick>;
export type ServerChange = Omit<Extract<ScalerEvent, { event: 'gameServerChanged' }>, 'event'>;

const deletion = caseObject({ node: z.string(), uid: z.string(), instance: text, since: text });
const order = caseObject({ count: z.number(), since: z.string(), baseline: texts });
const otherObject = caseObject({ name: z.string(), createdAt: z.string(), selectsSamePool: flag });

const common = {
  id: z.string(),
  spec,
  cluster: caseObject({
    nodes: z._default(z.array(node), []),
    gameServers: z._default(z.array(gameServer), []),
    pods: z._default(z.array(pod), []),
    ledger: z.optional(
      caseObject({ pendingDeletions: z.optional(z.array(deletion)), pendingIncrease: z.optional(z.nullable(order)) }),
    ),
    otherGameServerNodes: z._default(z.array(otherObject), []),
    /** False: the cluster does not know the kind GameServerNode. */
    crdInstalled: z._default(z.boolean(), true),
  }),
};

const tickCase = caseObject({
  ...common,
  provider: z.nullable(provider),
  /** A tick is a step without `event`. */
  steps: z.array(
    prepared(
      (one) => (typeof one === 'object' && one !== null && 'tick' in one ? { event: 'tick', ...one } : one),
      step,
    ),
  ),
  /** True: the target and the errors of each tick are checked, and nothing else. */
  targetOnly: z._default(z.boolean(), false),
  callLevel: z._default(z.literal(false), false),
  expect: expectation,
});
export type TickCase = z.output<typeof tickCase>;

const call = z.discriminatedUnion('op', [
  caseObject({ op: z.literal('Validate') }),
  caseObject({ op: z.literal('Increase'), increaseSize: z.number() }),
  caseObject({ op: z.literal('Delete'), names: z.array(z.string()) }),
]);
export type ProviderCall = z.output<typeof call>;

/** Providers that make calls. */
const PROVIDERS = ['eks', 'asg', 'gke', 'aks', 'custom'] as const;

const apiCall = caseObject({
  service: z.string(),
  op: z.string(),
  /** The instance group of a call to Compute Engine. */
  zone: text,
  group: text,
  params: z._default(z.record(z.string(), z.unknown()), {}),
});

/** A case of the requests that a provider makes when the scaler calls it once. */
const callCase = caseObject({
  ...common,
  provider: caseObject({
    ...providerFields,
    kind: z.enum(PROVIDERS),
    autoScalingGroup: text,
    /** For GKE: the nodes of each instance group. */
    instanceGroups: z.optional(z.record(z.string(), z.array(z.string()))),
    /** Settings of a pool of AKS. */
    count: z.optional(z.number()),
    mode: text,
    enableAutoScaling: flag,
    /** The desired capacity in the first read of the tick. Default: `desired`. */
    desiredAtTickStart: z.optional(z.number()),
  }),
  callLevel: z.literal(true),
  steps: z.array(caseObject({ tick: z.number(), call })),
  expect: caseObject({
    apiCalls: z._default(z.array(apiCall), []),
    /** Each as `service:operation`. */
    forbiddenCalls: z._default(z.array(z.string()), []),
    grpcCalls: z._default(z.array(caseObject({ path: z.string(), message: z.unknown() })), []),
    isValid: flag,
    errors: z._default(z.array(z.string()), []),
  }),
});
export type CallCase = z.output<typeof callCase>;

export type ScalerCase = TickCase | CallCase;

export function hasHook({ spec }: ScalerCase): boolean {
  return String(spec.provider).toLowerCase() === 'custom';
}

/** `content` as a case of the node scaler, or the problems with its format. */
export function scalerCaseOf(content: Readonly<Record<string, unknown>>): { readonly data: ScalerCase } | Misshapen {
  if (content.callLevel !== true) return shaped(tickCase, content);
  const { kind } = (content.provider ?? {}) as { readonly kind?: unknown };
  if (PROVIDERS.some((one) => one === kind)) return shaped(callCase, content);
  // The other keys of such a case are those of a provider that is not known here.
  return {
    problems: [`provider.kind: there is no provider ${kind}; those that make calls are ${PROVIDERS.join(', ')}`],
  };
}
