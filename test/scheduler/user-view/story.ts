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
  /** If set, plans take the way of large ones, some lose a race, and some evaluations are killed, all drawn by this seed. */
  readonly turbulence?: number | undefined;
  /** If set, stops take time, and some crashes are hangs. Otherwise a task ends as soon as it is stopped. */
  readonly slowness?: Slowness | undefined;
  readonly steps: readonly Step[];
}

/** The stop delay and grace period of all services, in seconds. `seed` draws how much of them each stop takes. */
export interface Slowness {
  readonly delay: number;
  readonly grace: number;
  readonly seed: number;
}

export const NODE_CPU = 12;
/** The service that asks for more room than the pool has. Everything else fits on any one node. */
export const FILLER = 'filler';

const WAITS = [0, 3, 20, 20, 70, 200, 200, 700];
const QUALITIES: readonly Quality[] = ['good', 'good', 'good', 'good', 'missing-image', 'vanishes', 0, 8, 8, 45, 240];

/** Three of four stories have slow stops, and in half of those every service is `start-first`. */
export function drawStory(seed: number): Story {
  const story = drawQuickStory(seed);
  const dice = new Dice(seed + 1);
  if (dice.oneIn(4)) return story;
  const slowness = { delay: dice.pick([0, 0, 5, 300]), grace: dice.pick([10, 60, 900]), seed };
  return { ...story, slowness, steps: dice.oneIn(2) ? story.steps.map(asStartFirst) : story.steps };
}

function asStartFirst(step: Step): Step {
  if (step.do !== 'create' || step.service.name === FILLER) return step;
  return { ...step, service: { ...step.service, update: { ...step.service.update, order: 'start-first' } } };
}

export function drawQuickStory(seed: number): Story {
  const dice = new Dice(seed);
  const nodes = dice.pick([2, 3, 3]);
  const drill = seed % 4 === 0 ? drawDrill(dice, seed / 4) : undefined;
  const services = drill ? [drill.service] : drawServices(dice, nodes);
  const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  const steps: Step[] = [];
  if (!drill && dice.oneIn(6))
    steps.push({ do: 'break', node: dice.pick(names), fault: dice.pick(['rejects', 'crashes']), wait: 0 });
  for (const service of services) steps.push({ do: 'create', service, wait: drill ? 700 : dice.pick([0, 0, 20, 700]) });
  const plot = drill?.steps ?? (dice.oneIn(2) ? drawPlot(dice, services, names) : []);
  steps.push(...plot);
  for (let left = dice.pick(plot.length > 0 ? [0, 1, 3] : [2, 3, 4, 6]); left > 0; left--) {
    const action = dice.oneIn(2) ? drawUserAction(dice, dice.pick(services), names) : drawMachineAction(dice, names);
    steps.push({ ...action, wait: dice.pick(WAITS) });
  }
  const settings = { lag: dice.pick([0, 0, 0, 2]), historyLimit: dice.pick([0, 0, 1, 5]) };
  return { nodes, ...settings, turbulence: dice.oneIn(3) ? seed : undefined, steps };
}

/** Openings that each need one safeguard of a move. They take turns, so that even a short run of seeds has them all. */
function drawDrill(dice: Dice, turn: number): { service: ServiceSketch; steps: Step[] } {
  const web = { name: 'web', mode: 'replicated', replicas: dice.pick([3, 4]), cpu: 1 } as const;
  const release = (quality: Quality): Step => ({ do: 'release', name: 'web', quality, wait: 200 });
  const drain: Step = { do: 'drain', node: 'n1', wait: 200 };
  switch (Math.abs(turn) % 4) {
    case 0:
      return { service: web, steps: [drain] };
    case 1:
      return { service: { ...web, update: { order: 'start-first' } }, steps: [dice.pick([drain, release('good')])] };
    case 2:
      return {
        service: { ...web, update: { failureAction: 'rollback' } },
        steps: [
          release(dice.pick(['missing-image', 0, 8, 45, 45])),
          { do: 'reap', wait: 200 },
          { do: 'reap', wait: 200 },
        ],
      };
    default:
      // The replica on the silent node is expected back when the other one is asked to leave.
      return {
        service: { ...web, replicas: 2, avoids: 'n3' },
        steps: [
          { do: 'add-node', wait: 0 },
          { do: 'constrain', name: 'web', avoids: undefined, wait: 0 },
          { do: 'break', node: 'n2', fault: 'dead-runtime', wait: 30 },
          drain,
        ],
      };
  }
}

function drawServices(dice: Dice, nodes: number): ServiceSketch[] {
  const update = dice.pick([{}, {}, {}, { failureAction: 'rollback' }, { order: 'start-first' }, { parallelism: 2 }]);
  const one = { mode: 'replicated', replicas: 1, cpu: 1 } as const;
  const web = { ...one, name: 'web', replicas: dice.pick([2, 3, 3, 4]), update };
  const db = { ...one, name: 'db', volume: 'data', update: dice.pick([{}, { failureAction: 'rollback' }]) };
  // Best fit would put it beside `db` by chance if it reserved anything.
  const backup = { ...one, name: 'backup', volume: 'data', cpu: 0 };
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

/** Steps that are hard on the scheduler in this order, and that chance would seldom bring together. */
function drawPlot(dice: Dice, services: readonly ServiceSketch[], nodes: readonly string[]): Step[] {
  const { name, replicas, update } = services[0] as ServiceSketch;
  const node = dice.pick(nodes);
  const release = (quality: Quality, wait: number): Step => ({ do: 'release', name, quality, wait });
  const fault = (kind: Fault, wait: number): Step => ({ do: 'break', node, fault: kind, wait });
  const scale = (to: number): Step => ({ do: 'scale', name, replicas: to, wait: 20 });
  const bad = dice.pick(['missing-image', 0, 8, 45]);
  if (services.some((service) => service.name === FILLER)) return [{ do: 'add-node', wait: 20 }];
  if (update?.failureAction === 'rollback') {
    return [release('good', 700), release(dice.pick([8, 45, 45]), dice.pick([70, 200])), release(bad, 70)];
  }
  return dice.pick<Step[]>([
    [release('good', 70), release(bad, 20), scale(Math.max(1, replicas - 1))],
    [release('good', 70), fault(dice.pick(['off', 'dead-runtime']), 100), scale(Math.max(1, replicas - 1))],
    [fault(dice.pick(['rejects', 'crashes']), 20), { do: 'drain', node: dice.pick(nodes), wait: 200 }],
    [fault(dice.pick(['rejects', 'crashes']), 0), release('good', 700), release('good', 70)],
    [release(dice.pick([bad, 240]), 300), release('good', 70), scale(replicas + 2)],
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
