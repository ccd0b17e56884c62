import type { Constraint } from '../model/constraint.ts';
import { MACHINE_LABELS, SERVICE_MODES, type ServicePolicyInput } from '../model/definition.ts';
import type { TemplateInput } from '../model/template.ts';
import { type Field, given } from './field.ts';

/** The section `deploy` of a service, and the keys of the service that stand in for parts of it. */

export const DEPLOY_KEYS = ['deploy', 'restart', 'cpus', 'mem_limit', 'mem_reservation', 'pids_limit'] as const;
type DeployFields = Readonly<Record<(typeof DEPLOY_KEYS)[number], Field>>;
type Resources = Pick<TemplateInput, 'reservations' | 'limits'>;

export function deployOf(service: DeployFields): { policy: ServicePolicyInput; resources: Resources } {
  const fields = service.deploy.fields(
    ...(['mode', 'replicas', 'placement', 'resources'] as const),
    ...(['restart_policy', 'update_config', 'rollback_config'] as const),
  );
  const mode = fields.mode.unlessEmpty().oneOf(SERVICE_MODES);
  if (mode?.startsWith('global') && fields.replicas.isThere) {
    fields.replicas.refuse('a global service has one task on each node: remove this key');
  }
  const placement = fields.placement.fields('constraints', 'preferences', 'max_replicas_per_node');
  const plainRestart = service.restart
    .unlessEmpty()
    .as('no, always, unless-stopped, on-failure or on-failure:3', restartIn);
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
  return { policy, resources: resourcesOf(fields.resources, service) };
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
    condition: condition.unlessEmpty().oneOf(['any', 'on-failure', 'none']),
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
    order: fields.order.unlessEmpty().oneOf(['stop-first', 'start-first']),
    failureAction: fields.failure_action.unlessEmpty().oneOf(actions),
    maxFailureRatio: fields.max_failure_ratio.number(),
  });
}

function resourcesOf(resources: Field, service: DeployFields): Resources {
  const both = resources.fields('limits', 'reservations');
  const limits = both.limits.fields('cpus', 'memory', 'pids');
  const reserved = both.reservations.fields('cpus', 'memory', 'generic_resources', 'devices');
  const named = [...reserved.generic_resources.items().map(genericResource), ...reserved.devices.items().map(device)];
  const amounts = given({
    cpu: cpuOf(reserved.cpus),
    memory: either(reserved.memory, service.mem_reservation, memoryOf),
  });
  const reservations = new Map<string, number>(Object.entries(amounts));
  for (const [name, count] of named) if (name && count) reservations.set(name, (reservations.get(name) ?? 0) + count);
  return {
    limits: given({
      cpu: either(limits.cpus, service.cpus, cpuOf),
      memory: either(limits.memory, service.mem_limit, memoryOf),
      pids: either(limits.pids, service.pids_limit, (field) => Math.max(field.limit() ?? 0, 0) || undefined),
    }),
    reservations: Object.fromEntries(reservations),
  };
}

/** An amount that may stand in `deploy.resources` or directly in the service. As in Compose, the two must agree. */
function either(deployed: Field, plain: Field, read: (field: Field) => number | undefined): number | undefined {
  const [one, other] = [read(deployed), read(plain.unlessEmpty())];
  if (one && other && one !== other) plain.refuse('differs from the value in deploy.resources: keep one of the two');
  return one ?? other;
}

/** In thousandths of a core, rounded up. 0 is no amount. */
function cpuOf(field: Field): number | undefined {
  return Math.ceil(Math.round((field.number() ?? 0) * 1e6) / 1e3) || undefined;
}

/** In MiB, rounded up. 0 is no amount. */
function memoryOf(field: Field): number | undefined {
  return Math.ceil((field.bytes() ?? 0) / 2 ** 20) || undefined;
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
  if (count.isThere && count.text() !== 'all') return ['gpu', count.integer()];
  return ['gpu', count.refuse('expected a number of GPUs, because they are reserved before the node is chosen')];
}
