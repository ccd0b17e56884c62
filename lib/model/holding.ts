import type { Holding, ResourceChange } from './account.ts';
import { claimsOf, claimsWithout } from './claims.ts';
import type { Placement } from './placement.ts';
import { amountOf, TASKS_RESOURCE } from './resources.ts';
import type { Task } from './task.ts';

/** Returns what a task occupies on its node: its resources, one unit of `max-tasks`, and its claims. */
export function holdingOf(task: Placement): Holding {
  return { taskId: task.taskId, resources: { ...task.resources, [TASKS_RESOURCE]: 1 }, claims: claimsOf(task) };
}

/** A task before a write, if it existed, and after it. */
export interface TaskChange {
  readonly before: Task | undefined;
  readonly after: Task;
}

/**
 * Returns the releases and allocations that task changes cause on their node. A task holds resources until `released`.
 */
export function resourceChangeOf(changes: readonly TaskChange[]): ResourceChange {
  const gives: Holding[] = [];
  const takes: Holding[] = [];
  for (const { before, after } of changes) {
    if (!before || before.released) {
      if (!after.released) takes.push(holdingOf(after));
    } else if (after.released) {
      gives.push(holdingOf(before));
    } else {
      const difference = differenceOf(before, after);
      gives.push(difference.gives);
      takes.push(difference.takes);
    }
  }
  return { gives, takes };
}

/** The resources and claims that a task asks for on its node. */
type TaskRequirements = Pick<
  Placement,
  'taskId' | 'serviceId' | 'slot' | 'nodeId' | 'resources' | 'ports' | 'cores' | 'devices' | 'volumes'
>;

/**
 * The difference that an update in place makes: what it releases and what it takes. Everything else is left out, so
 * that an overfull node accepts an update that adds nothing.
 */
export function differenceOf(before: TaskRequirements, after: TaskRequirements): { gives: Holding; takes: Holding } {
  const less: Record<string, number> = {};
  const more: Record<string, number> = {};
  for (const name of new Set([...Object.keys(before.resources), ...Object.keys(after.resources)])) {
    const change = amountOf(after.resources, name) - amountOf(before.resources, name);
    if (change < 0) less[name] = -change;
    if (change > 0) more[name] = change;
  }
  const held = claimsOf(before);
  const asked = claimsOf(after);
  const { taskId } = after;
  return {
    gives: { taskId, resources: less, claims: claimsWithout(held, asked) },
    takes: { taskId, resources: more, claims: claimsWithout(asked, held) },
  };
}

/**
 * Returns the resources and claims that a task keeps throughout an in-place update: those in both `before` and `after`.
 */
export function keptDuringUpdate(
  before: TaskRequirements,
  after: TaskRequirements,
): Omit<TaskRequirements, 'taskId' | 'serviceId' | 'slot' | 'nodeId'> {
  const wanted = claimsOf(after);
  const isKept = (part: Partial<TaskRequirements>) =>
    claimsWithout(claimsOf({ ...before, ports: [], cores: [], devices: [], volumes: [], ...part }), wanted).length ===
    0;
  const resources = Object.entries(before.resources)
    .map(([name, amount]) => [name, Math.min(amount, amountOf(after.resources, name))] as const)
    .filter(([, amount]) => amount > 0);
  return {
    resources: Object.fromEntries(resources),
    ports: before.ports.filter((port) => isKept({ ports: [port] })),
    cores: before.cores.filter((core) => isKept({ cores: [core] })),
    devices: before.devices.filter((device) => isKept({ devices: [device] })),
    volumes: before.volumes.filter((volume) => isKept({ volumes: [volume] })),
  };
}
