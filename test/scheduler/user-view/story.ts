import { Dice } from '../../models/plan-histories.ts';

/** What users do to a pool, and what happens to its machines. A story is plain data, so it can be shortened and printed. */

/** How the tasks of a release behave on a sound machine. A number stands for the seconds after which they crash. */
export type Quality = 'good' | 'missing-image' | 'vanishes' | number;

/** `rejects` and `crashes` hit every task that starts on the machine. The other two end all that runs there. */
export type Fault = 'rejects' | 'crashes' | 'dead-runtime' | 'off';

export interface ServiceSketch {
  readonly name: string;
  readonly mode: 'replicated' | 'global' | 'replicated-job';
  readonly replicas: number;
  readonly cpu: number;
  readonly volume?: string;
  readonly movable?: true;
  /** A node that a constraint rules out. */
  readonly avoids?: string | undefined;
  readonly update?: { readonly parallelism?: 2; readonly order?: 'start-first'; readonly failureAction?: 'rollback' };
}

export type Action =
  | { readonly do: 'create'; readonly service: ServiceSketch }
  | { readonly do: 'release'; readonly name: string; readonly quality: Quality; readonly withoutVolume?: true }
  | { readonly do: 'scale'; readonly name: string; readonly replicas: number }
  | { readonly do: 'constrain'; readonly name: string; readonly avoids: string | undefined }
  | { readonly do: 'apply-again' | 'remove-and-apply'; readonly name: string }
  | { readonly do: 'break'; readonly node: string; readonly fault: Fault }
  | { readonly do: 'repair' | 'reboot' | 'drain' | 'undrain'; readonly node: string }
  | { readonly do: 'add-node' | 'reap' };

/** An action, and the seconds that pass after it. */
export type Step = Action & { readonly wait: number };

export interface Story {
  readonly nodes: number;
  /** Seconds that each of the scheduler's messages spends in the queue. */
  readonly lag: number;
  /** Old tasks that the reaper leaves in a slot. The default is 5, but fewer are harder on the scheduler, and cheaper. */
  readonly historyLimit: number;
  readonly steps: readonly Step[];
}

export const NODE_CPU = 12;
/** The service that asks for more room than the pool has. Everything else fits on any one node. */
export const FILLER = 'filler';

const WAITS = [0, 3, 20, 20, 70, 200, 200, 700];
const QUALITIES: readonly Quality[] = ['good', 'good', 'good', 'good', 'missing-image', 'vanishes', 0, 8, 8, 45, 240];

export function drawStory(seed: number): Story {
  const dice = new Dice(seed);
  const nodes = dice.pick([2, 3, 3]);
  const services = drawServices(dice, nodes);
  const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  const steps: Step[] = [];
  if (dice.oneIn(6))
    steps.push({ do: 'break', node: dice.pick(names), fault: dice.pick(['rejects', 'crashes']), wait: 0 });
  for (const service of services) steps.push({ do: 'create', service, wait: dice.pick([0, 0, 20, 700]) });
  for (let left = dice.pick([2, 3, 4, 6]); left > 0; left--) {
    const action = dice.oneIn(2) ? drawUserAction(dice, dice.pick(services), names) : drawMachineAction(dice, names);
    steps.push({ ...action, wait: dice.pick(WAITS) });
  }
  return { nodes, lag: dice.pick([0, 0, 0, 2]), historyLimit: dice.pick([0, 0, 1, 5]), steps };
}

function drawServices(dice: Dice, nodes: number): ServiceSketch[] {
  const update = dice.pick([{}, {}, {}, { failureAction: 'rollback' }, { order: 'start-first' }, { parallelism: 2 }]);
  const one = { mode: 'replicated', replicas: 1, cpu: 1 } as const;
  const web = { ...one, name: 'web', replicas: dice.pick([2, 3, 3, 4]), update };
  const db = { ...one, name: 'db', volume: 'data', update: dice.pick([{}, { failureAction: 'rollback' }]) };
  const backup = { ...one, name: 'backup', volume: 'data' };
  const shards = { ...db, replicas: 2, volume: dice.pick(['data', 'data-{{.Task.Slot}}']) };
  const logs = { ...one, name: 'logs', mode: 'global' } as const;
  const job = { ...one, name: 'job', mode: 'replicated-job', replicas: dice.pick([1, 2]) } as const;
  const filler = { ...one, name: FILLER, replicas: 2 * nodes + 1, cpu: NODE_CPU / 2 };
  return dice.pick<ServiceSketch[]>([
    [web],
    [web],
    [web],
    [web, { ...one, name: 'api', replicas: 2 }],
    [web, db],
    [db],
    [db, backup],
    [shards, ...(dice.oneIn(2) ? [backup] : [])],
    [{ ...db, movable: true }],
    [{ ...logs, update }],
    [job],
    [dice.pick([logs, db]), filler],
  ]);
}

function drawUserAction(dice: Dice, { name, volume }: ServiceSketch, nodes: readonly string[]): Action {
  if (name === FILLER) return { do: 'add-node' };
  const withoutVolume = volume !== undefined && dice.oneIn(5);
  const release = {
    do: 'release',
    name,
    quality: dice.pick(QUALITIES),
    ...(withoutVolume ? { withoutVolume } : {}),
  } as const;
  return dice.pick<Action>([
    release,
    release,
    release,
    release,
    { do: 'scale', name, replicas: dice.pick(volume ? [0, 1, 2] : [0, 1, 2, 4]) },
    { do: 'scale', name, replicas: dice.pick([1, 2]) },
    { do: 'constrain', name, avoids: dice.pick([...nodes, undefined]) },
    { do: dice.pick(['apply-again', 'remove-and-apply', 'remove-and-apply']), name },
  ]);
}

function drawMachineAction(dice: Dice, nodes: readonly string[]): Action {
  const node = dice.pick(nodes);
  return dice.pick<Action>([
    { do: 'break', node, fault: dice.pick(['rejects', 'crashes']) },
    { do: 'break', node, fault: dice.pick(['rejects', 'crashes']) },
    { do: 'break', node, fault: 'dead-runtime' },
    { do: 'break', node, fault: 'off' },
    { do: 'reboot', node },
    { do: 'drain', node },
    { do: 'drain', node },
    { do: dice.pick(['repair', 'repair', 'undrain']), node },
    { do: dice.pick(['add-node', 'reap', 'reap']) },
  ]);
}
