import { type Constraint, MACHINE_LABELS, SERVICE_MODES, type ServicePolicyInput } from '../model/definition.ts';
import type { TemplateInput } from '../model/template.ts';
import { type Field, given } from './field.ts';

/** The section `deploy` of a service, and `restart`, which stands in for its `restart_policy`. */

type Resources = Pick<TemplateInput, 'reservations' | 'limits'>;

export function deployOf(deploy: Field, restart: Field): { policy: ServicePolicyInput; resources: Resources } {
  const fields = deploy.fields(
    ...(['mode', 'replicas', 'placement', 'resources', 'labels', 'endpoint_mode'] as const),
    ...(['restart_policy', 'update_config', 'rollback_config'] as const),
  );
  fields.labels.ignore('only tasks have labels');
  fields.endpoint_mode.ignore('there is no virtual address; berth service endpoints lists those of the tasks');
  const mode = fields.mode.oneOf(SERVICE_MODES);
  if (mode?.startsWith('global') && fields.replicas.isThere) {
    fields.replicas.refuse('a global service has one task on each node: take it out');
  }
  const placement = fields.placement.fields('constraints', 'preferences', 'max_replicas_per_node');
  const plainRestart = restart.as('no, always, unless-stopped, on-failure or on-failure:3', restartIn);
  const policy = given({
    mode,
    replicas: fields.replicas.integer(),
    constraints: placement.constraints.items().flatMap((one) => constraintOf(one) ?? []),
    spread: placement.preferences
      .items()
      .flatMap((one) => one.fields('spread').spread.required().as(KEYS, keyIn) ?? []),
    maxReplicasPerNode: placement.max_replicas_per_node.integer() || undefined,
    restart: fields.restart_policy.isThere ? restartPolicyOf(fields.restart_policy) : plainRestart,
    update: rolloutOf(fields.update_config, ['pause', 'continue', 'rollback']),
    rollback: rolloutOf(fields.rollback_config, ['pause', 'continue']),
  });
  return { policy, resources: resourcesOf(fields.resources) };
}

const NODE_KEYS: readonly string[] = ['node.id', ...Object.values(MACHINE_LABELS)];
const KEYS = `one of ${NODE_KEYS.join(', ')} and node.labels.NAME`;
const CONSTRAINT = `${KEYS}, then == or !=, and a value`;

function keyIn(text: string): string | undefined {
  return NODE_KEYS.find((key) => key === text.toLowerCase()) ?? /^node\.labels\.(\S+)$/i.exec(text)?.[1];
}

function constraintOf(field: Field): Constraint | undefined {
  const constraint = field.as(CONSTRAINT, constraintIn);
  const { key, is, value = '' } = constraint ?? {};
  if (key === 'node.role' && value.toLowerCase() === (is === '==' ? 'manager' : 'worker')) {
    field.warn('there are no managers: every node is a worker, unless its agent has --label node.role=manager');
  }
  return constraint;
}

function constraintIn(text: string): Constraint | undefined {
  const at = text.search(/[=!]=/);
  const [key, value] = [keyIn(text.slice(0, at).trim()), text.slice(at + 2).trim()];
  if (at < 0 || key === undefined || /^=|^$/.test(value) || /\p{Cc}/u.test(key + value)) return undefined;
  return { key, is: text[at] === '=' ? '==' : '!=', value };
}

function restartIn(text: string): ServicePolicyInput['restart'] {
  if (text === 'no' || text === 'false') return { condition: 'none' };
  if (text === 'always' || text === 'unless-stopped') return { condition: 'any' };
  const found = /^on-failure(?::(\d{1,6}))?$/.exec(text);
  return found ? { condition: 'on-failure', maxAttempts: Number(found[1] ?? 0) } : undefined;
}

function restartPolicyOf(policy: Field): ServicePolicyInput['restart'] {
  const { condition, delay, max_attempts, window } = policy.fields('condition', 'delay', 'max_attempts', 'window');
  return given({
    condition: condition.oneOf(['any', 'on-failure', 'none']),
    delaySeconds: delay.seconds(),
    maxAttempts: max_attempts.integer(),
    // To Swarm a window of 0 is none.
    windowSeconds: window.seconds() || undefined,
  });
}

function rolloutOf(
  config: Field,
  actions: readonly ('pause' | 'continue' | 'rollback')[],
): ServicePolicyInput['update'] {
  const fields = config.fields('parallelism', 'delay', 'monitor', 'order', 'failure_action', 'max_failure_ratio');
  return given({
    parallelism: fields.parallelism.integer(),
    delaySeconds: fields.delay.seconds(),
    monitorSeconds: fields.monitor.seconds(),
    order: fields.order.oneOf(['stop-first', 'start-first']),
    failureAction: fields.failure_action.oneOf(actions),
    maxFailureRatio: fields.max_failure_ratio.number(),
  });
}

function resourcesOf(resources: Field): Resources {
  const both = resources.fields('limits', 'reservations');
  const limits = both.limits.fields('cpus', 'memory', 'pids');
  const reserved = both.reservations.fields('cpus', 'memory', 'generic_resources', 'devices');
  const named = [...reserved.generic_resources.items().map(genericResource), ...reserved.devices.items().map(device)];
  const reservations = new Map(Object.entries(amountsOf(reserved)));
  for (const [name, count] of named) if (name && count) reservations.set(name, (reservations.get(name) ?? 0) + count);
  return {
    limits: { ...amountsOf(limits), ...given({ pids: limits.pids.integer() || undefined }) },
    reservations: Object.fromEntries(reservations),
  };
}

/** In Berth's units, rounded up. 0 is no amount. */
function amountsOf({ cpus, memory }: Readonly<Record<'cpus' | 'memory', Field>>): { cpu?: number; memory?: number } {
  return given({
    cpu: Math.ceil(Math.round((cpus.number() ?? 0) * 1e6) / 1e3) || undefined,
    memory: Math.ceil((memory.bytes() ?? 0) / 2 ** 20) || undefined,
  });
}

type Named = [name: string | undefined, count: number | undefined];

function genericResource(field: Field): Named {
  const { kind, value } = field.fields('discrete_resource_spec').discrete_resource_spec.fields('kind', 'value');
  return [kind.required().text(), value.required().integer()];
}

/** Docker Compose's way to ask for GPUs. Its `count: all` has no meaning before the node is chosen. */
function device(field: Field): Named {
  const { capabilities, count } = field.fields('capabilities', 'count', 'driver');
  if (!capabilities.texts().includes('gpu')) capabilities.refuse('only [gpu] is supported: use generic_resources');
  return ['gpu', count.required().integer()];
}
