import { type Random, seededRandom, shuffled } from '../../demo/workload/random.ts';
import type { NodeSpec } from '../../lib/model/node.ts';
import type { PlanInput } from '../../lib/model/plan.ts';
import type { Pool } from '../../lib/model/pool.ts';
import type { EpochMs } from '../../lib/time.ts';
import {
  type Applier,
  abandoning,
  deadLettered,
  discarding,
  hasWork,
  killed,
  MOST_STEPS,
  partlyRead,
  redriven,
  type Scenario,
  settled,
  started,
  stepped,
  type World,
  worldOf,
  written,
} from '../beds/stepped-appliers.ts';
import { nodeOf } from '../support/plans.ts';
import type { OtherWrite } from './pool-model.ts';

/** Random histories of a pool. Each move is drawn from those that the state allows, so a history is named by its seed. */

type Placed = NonNullable<PlanInput['placements']>[number];
type Place = Pick<Placed, 'taskId' | 'serviceId' | 'slot' | 'nodeId'>;

export class Dice {
  readonly random: Random;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    // The first numbers of neighbouring seeds are alike.
    for (let count = 0; count < 8; count++) this.random.fraction();
  }

  oneIn(times: number): boolean {
    return this.random.integer(1, times) === 1;
  }

  pick<const T>(choices: readonly T[]): T {
    return choices[this.random.integer(0, choices.length - 1)] as T;
  }
}

function randomNode(dice: Dice, pool: string, nodeId: string): NodeSpec {
  return nodeOf({
    pool,
    nodeId,
    capacity: { cpu: dice.pick([2, 4, 6, 12]), ...dice.pick([{}, { gpu: 1 }, { gpu: 3 }]) },
    cores: dice.pick([[0], [0, 1]]).slice(),
    devices: [{ id: 'd0' }, { id: 'd1', healthy: !dice.oneIn(3) }].slice(0, dice.pick([1, 2, 2])),
    reservedPorts: dice.pick(['', '', '81', '81,1000-1100']),
    maxTasks: dice.oneIn(6) ? 3 : undefined,
  });
}

const RARE = ['gpu', 'ports', 'cores', 'devices', 'volumes', 'replaces', 'ifNew', 'preemptions', 'fences'] as const;

/** Draws if a rare feature is used. Each history has two favourites, so that their uses meet each other. */
type Uses = (feature: (typeof RARE)[number]) => boolean;

function randomPlacement(dice: Dice, uses: Uses, place: Place): Placed {
  const port = (value: number) => ({
    value,
    ip: dice.pick(['10.0.0.1', '10.0.0.2', '0.0.0.0']),
    protocol: dice.pick([undefined, 'tcp', 'udp']),
    ignoreCollision: dice.oneIn(4),
  });
  const volume = () => ({
    source: dice.pick(['data', 'data', 'logs']),
    mode: dice.pick(['single-writer', 'single-writer', 'multi-writer', 'reader-only']),
    scope: dice.pick(['pool', 'pool', 'pool', 'node']),
  });
  return {
    ...place,
    resources: { cpu: dice.pick([0, 1, 1, 2, 3]), ...(uses('gpu') ? { gpu: dice.pick([0, 1]) } : {}) },
    ports: uses('ports') ? dice.pick([[80], [80], [81], [80, 82]]).map(port) : [],
    cores: uses('cores') ? [dice.pick([0, 1])] : [],
    devices: uses('devices') ? [dice.pick(['d0', 'd1'])] : [],
    volumes: uses('volumes') ? [volume()] : [],
    toleratesDrain: dice.oneIn(5),
    ifNew: uses('ifNew') ? !dice.oneIn(4) : undefined,
  };
}

/** The entries of a plan that updates, stops and replaces some of the `earlier` tasks, and adds its new ones to them. */
function randomEntries(dice: Dice, uses: Uses, nodes: readonly string[], earlier: Place[]) {
  const placements: Placed[] = [];
  const stops: NonNullable<PlanInput['stops']> = [];
  const preemptions: NonNullable<PlanInput['preemptions']> = [];
  const add = (slot: Partial<Place>, replaced: string | null) => {
    const nodeId = dice.oneIn(30) ? 'nowhere' : dice.pick(nodes);
    const place = { serviceId: dice.pick(['web', 'db']), ...slot, nodeId, taskId: `t${earlier.length}` };
    earlier.push(place);
    placements.push({ ...randomPlacement(dice, uses, place), replaces: uses('replaces') ? replaced : undefined });
  };
  const named = shuffled(earlier, dice.random).slice(0, dice.pick([0, 1, 2, 4, 6]));
  for (let count = dice.pick([0, 1, 2, 4]); count > 0 || named.length + placements.length === 0; count--) {
    add({ slot: dice.pick([undefined, 1, 2, 3, 4]) }, null);
  }
  for (const task of named) {
    const place = dice.oneIn(40) && task.slot !== undefined ? { ...task, nodeId: dice.pick(nodes) } : task;
    if (dice.oneIn(3)) {
      placements.push({ ...randomPlacement(dice, uses, place), replaces: uses('replaces') ? null : undefined });
      continue;
    }
    if (dice.oneIn(2)) add(task, task.taskId);
    if (uses('preemptions')) preemptions.push({ ...place, preemptedBy: dice.pick([undefined, ...placements])?.taskId });
    else stops.push({ ...place, desiredState: dice.pick(['shutdown', 'remove']) });
  }
  return { placements, stops, preemptions };
}

export function randomScenario(dice: Dice, pool = 'prod'): Scenario {
  const favourites = [dice.pick(RARE), dice.pick(RARE)];
  const uses: Uses = (feature) => dice.oneIn(favourites.includes(feature) ? 2 : 16);
  const nodes = ['n1', 'n2', 'n3', 'n4'].slice(0, dice.random.integer(1, 4));
  const earlier: Place[] = [];
  return {
    nodes: nodes.map((nodeId) => randomNode(dice, pool, nodeId)),
    allowance: dice.pick([4, 5, 6, 8, 12, 100]),
    stopRelease: dice.oneIn(5) ? 'terminal' : 'plan',
    threshold: dice.pick([1, 2, 3, 100]),
    marks: dice.pick([1, 2]),
    plans: Array.from({ length: dice.random.integer(3, 8) }, (_, at) => ({
      planId: `${pool}-${at}`,
      pool,
      evalId: `${pool}-eval`,
      fence: uses('fences') ? dice.random.integer(at, at + 3) : undefined,
      allAtOnce: dice.oneIn(4),
      ...randomEntries(dice, uses, nodes, earlier),
    })),
  };
}

function randomWrite(dice: Dice, { pool: { state } }: World, { nodes }: Scenario): OtherWrite {
  const { pool, nodeId: node } = dice.pick(nodes);
  if (state.tasks.size > 0 && dice.oneIn(2)) {
    return { do: dice.pick(['start', 'end', 'end', 'reap']), task: dice.pick([...state.tasks.keys()]) };
  }
  if (state.accounts.get(node)?.status !== 'ready' || dice.oneIn(4))
    return { do: 'register', spec: randomNode(dice, pool, node) };
  if (state.accounts.get(node)?.eligibility === 'ineligible') return { do: 'eligible', node };
  if (!dice.oneIn(4)) return { do: dice.pick(['drain', 'down', 'ineligible', 'remove', 'remove']), node };
  return dice.pick<OtherWrite>([
    { do: 'configure', stopRelease: dice.pick(['plan', 'terminal']) },
    { do: 'remove-service', service: 'db' },
    { do: 'fence', evalId: `${pool}-eval`, fence: dice.random.integer(0, 8) },
  ]);
}

function randomFault(dice: Dice, world: World, applier: Applier): World {
  return dice.pick([
    () => killed(world, applier),
    () => deadLettered(killed(world, applier)),
    () => deadLettered(world),
    () => redriven(world),
    () => stepped(world, applier, 'request'),
    () => stepped(world, applier, 'answer'),
    () => stepped(world, applier, 'answer'),
    // The applier gives a request up, which still arrives later.
    () => stepped({ ...world, appliers: [{ ...applier }, ...world.appliers] }, applier, 'request'),
    () => dice.pick([abandoning, discarding])(world),
    () => ({ ...world, queue: world.queue.map((delivery) => ({ ...delivery, redelivered: true })) }),
    // A worker sends its plan again.
    () => ({ ...world, queue: [...world.queue, ...world.queue.slice(0, 1)] }),
  ])();
}

/** Each write by somebody else between two commits doubles the views of the model. */
const MOST_VIEWS = 16;

/** Plays a history, and then redrives the dead letters and lets everything end. Throws if a property is broken. */
export function playHistory(seed: number): World {
  const dice = new Dice(seed);
  const scenario = randomScenario(dice);
  const odds = { fault: dice.pick([6, 20]), write: dice.pick([4, 10, 40]), change: dice.pick([2, 12]) };
  let world = worldOf(scenario);
  // In every other history, agents have registered the nodes.
  if (seed % 2 === 0)
    for (const spec of scenario.nodes) world = written(world, { do: 'register', spec, byAgent: true });
  let cached: Pool | undefined;
  for (let step = 0; step < MOST_STEPS && hasWork(world); step++) {
    world = { ...world, now: (world.now + dice.pick([0, 1])) as EpochMs };
    const { appliers, pool } = world;
    if (!pool.state.pool.open && dice.oneIn(4)) cached = pool.state.pool;
    if (appliers.length === 0 || (appliers.length < 3 && dice.oneIn(20))) {
      world = started(world, dice.pick([0, 1, 2, 9]), dice.pick([cached, undefined]));
      continue;
    }
    const applier = dice.pick(dice.oneIn(odds.change) ? appliers : appliers.slice(-1));
    if (applier.request.type === 'read' && dice.oneIn(3)) {
      const items = applier.request.refs.filter(() => dice.oneIn(2)).map((ref) => pool.state.read(ref));
      world = partlyRead(world, applier, items);
    } else if (dice.oneIn(odds.write) && pool.views.length < MOST_VIEWS) {
      world = written(world, randomWrite(dice, world, scenario));
    } else {
      world = dice.oneIn(odds.fault) ? randomFault(dice, world, applier) : stepped(world, applier);
    }
  }
  return settled(redriven(world));
}
