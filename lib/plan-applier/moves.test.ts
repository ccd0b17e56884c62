import { describe, expect, it } from 'vitest';
import { PoolInMemory } from '../../test/beds/pool-in-memory.ts';
import { settled, worldOf } from '../../test/beds/stepped-appliers.ts';
import { Dice } from '../../test/models/plan-histories.ts';
import { node, plan } from '../../test/support/scenarios.ts';
import { RUN_SEED, sized } from '../../test/support/tries.ts';

const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const task = (taskId: string, slot: number, at: number) => ({
  taskId: `${taskId}${slot}`,
  serviceId: 'web',
  slot,
  nodeId: `n${at}`,
});
const FULL = { resources: { cpu: 10 } };

/** Moves the task of each slot from the node of its number to `to`. Returns the most slots that were ever without a task. */
async function move(
  count: number,
  to: (slot: number) => number,
  { wants = FULL as object, isOnePlan = true, spec = {} } = {},
) {
  const pool = new PoolInMemory({ nodes: Object.fromEntries(times(2 * count, (at) => [`n${at}`, spec])) });
  await pool.results({ placements: times(count, (at) => ({ ...task('old', at, at), ...wants })) });
  let mostDown = 0;
  let leastFree = 0;
  pool.after = () => {
    const running = [...pool.tasks.values()].filter(({ desiredState }) => desiredState === 'running');
    mostDown = Math.max(mostDown, count - running.length);
    leastFree = Math.min(leastFree, ...[...pool.accounts.values()].map(({ free }) => free.cpu ?? 0));
  };
  const stops = times(count, (at) => task('old', at, at));
  const placements = times(count, (at) => ({ ...task('new', at, to(at)), ...wants }));
  const small = times(count, (at) => ({ stops: stops.slice(at, at + 1), placements: placements.slice(at, at + 1) }));
  const verdicts = await pool.verdicts(...(isOnePlan ? [{ stops, placements }] : small));
  expect([new Set(verdicts), pool.tasks.size, leastFree]).toEqual([new Set(['applied']), 2 * count, 0]);
  return { mostDown, commits: pool.item.index - 2 };
}

describe('no slot is without a task after any write', () => {
  it('in a backlog of 90 small moves, which is still one commit', async () => {
    expect(await move(90, (at) => 90 + at, { isOnePlan: false })).toEqual({ mostDown: 0, commits: 1 });
  });

  it.each([
    ['to empty nodes', (at: number) => 90 + at, FULL],
    ['of which each needs the room of the next', (at: number) => at + 1, FULL],
    ['that swap full nodes', (at: number) => at ^ 1, FULL],
    ['that swap a port', (at: number) => at ^ 1, { ports: [{ ip: '10.0.0.1', value: 80 }] }],
    ['in a ring of nodes that have room', (at: number) => (at + 1) % 90, { resources: { cpu: 1 } }],
  ])('in one plan of 90 moves %s', async (_what, to, wants) => {
    expect((await move(90, to, { wants })).mostDown).toBe(0);
  });
});

it('a cycle of moves between full nodes that exceeds one transaction leaves at most one slot empty at a time', async () => {
  expect((await move(90, (at) => (at + 1) % 90)).mostDown).toBe(1);
});

it('a cycle of moves whose node items are too large for one transaction leaves at most one slot empty at a time', async () => {
  const spec = { devices: times(256, (at) => ({ id: `${at}`.padStart(128, 'd') })) };
  const inRing = (at: number) => (at < 30 ? (at + 1) % 30 : 40 + at);
  expect((await move(40, inRing, { spec })).mostDown).toBe(1);
});

it('random batches of moves and all-at-once plans on full nodes keep all invariants after every write', () => {
  let stops = 0;
  for (let seed = RUN_SEED; seed < RUN_SEED + sized(30, 3_000); seed++) {
    const dice = new Dice(seed);
    const nodes = dice.pick([3, 12, 24]);
    const resources = { cpu: 1 };
    const old = times(24, (at) => task('old', at, at % nodes));
    const given = [
      plan(
        'given',
        old.map((one) => ({ ...one, resources })),
      ),
    ];
    const plans: typeof given = [];
    while (old.length > 0) {
      const moving = old.splice(0, plans.length === 0 ? dice.pick([8, 24]) : dice.pick([1, 2, 3]));
      const placements = moving.map(({ slot }) => ({
        ...task('new', slot, dice.random.integer(0, nodes - 1)),
        resources,
      }));
      plans.push(plan(`p${old.length}`, placements, dice.oneIn(5) ? { allAtOnce: true } : { stops: moving }));
    }
    const specs = times(nodes, (at) => node(`n${at}`, 24 / nodes + dice.pick([0, 1, 4])));
    const { pool } = settled(worldOf({ nodes: specs, allowance: dice.pick([6, 10, 16]), given, plans }));
    for (const { committed } of pool.committed.values()) stops += committed.stops;
  }
  expect(stops).toBeGreaterThan(200);
});
