import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isBeingDeleted, isInUse } from '../../sim/eks/cluster-objects.ts';
import { CLOUDS, CloudBed } from '../beds/scaler-clouds.ts';
import { forHistories, UNHURRIED } from '../support/for-histories.ts';
import { HTTP_HISTORIES } from '../support/tries.ts';

const RUNS = { numRuns: Math.ceil(HTTP_HISTORIES / 2) };
const FLEET = 'f';
const CHANGE = /createInstances|deleteInstances|createOrUpdate|deleteMachines/;

/**
 * What happens to a request to the cloud. lost: it is carried out, and gets no answer. cut: it does not arrive.
 * killed: the function dies when it has been carried out.
 */
const harm = fc.constantFrom('none', 'none', 'lost', 'lost', 'cut', 'killed', 'throttled', 'error', 'error-after');

const minute = fc.record({
  /** Undefined: the target stays. */
  target: fc.option(fc.nat(7), { nil: undefined, freq: 2 }),
  players: fc.nat(2),
  ends: fc.nat(2),
  /** For each change of this tick. */
  changes: fc.array(harm, { maxLength: 3 }),
  /** For one of its other requests. */
  read: fc.record({ at: fc.nat(40), harm }),
  /** True if the operations of this tick end with an error. */
  fails: fc.constantFrom(false, false, false, true),
  /** True if a player takes a server right before the scaler deletes one. */
  race: fc.boolean(),
  isCold: fc.boolean(),
});
type Minute = typeof minute extends fc.Arbitrary<infer T> ? T : never;

const history = fc.record({
  nodes: fc.nat(5),
  servers: fc.integer({ min: 1, max: 10 }),
  operationSeconds: fc.constantFrom(5, 70, 130, 170),
  minutes: fc.array(minute, { minLength: 8, maxLength: 14 }),
});

describe.each(CLOUDS)('over random histories on %s', (name) => {
  it('no session is ended, and the pool reaches its target once nothing disturbs it', UNHURRIED, async () => {
    await forHistories(
      history,
      async ({ nodes, servers, operationSeconds, minutes }) => {
        const bed: CloudBed = await CloudBed[name](nodes);
        try {
          const { api, fleets, machines, kubernetes, store } = bed.cloud;
          api.operationSeconds = operationSeconds;
          fleets.add({ name: FLEET, replicas: servers });
          let target = nodes;
          for (const one of minutes) {
            target = one.target ?? target;
            bed.retarget(target);
            await play(bed, one);
          }
          await quiet(bed);
          expect(machines.lostSessions).toEqual([]);
          expect(kubernetes.counts.get('delete nodes')).toBeUndefined();
          const open = store.list('nodes').filter(({ spec }) => !spec.unschedulable);
          expect([machines.running.size, open.length]).toEqual([target, target]);
        } finally {
          await bed.close();
        }
      },
      RUNS,
    );
  });

  it('exactly the missing machines are launched, however the scale-up requests fail', UNHURRIED, async () => {
    await forHistories(
      history,
      async ({ nodes, operationSeconds, minutes }) => {
        const bed: CloudBed = await CloudBed[name](nodes);
        try {
          bed.cloud.api.operationSeconds = operationSeconds;
          let target = nodes;
          for (const one of minutes.slice(0, 8)) {
            target += (one.target ?? 0) % 3;
            bed.retarget(target);
            await play(bed, one);
          }
          await quiet(bed);
          expect(bed.cloud.machines.launches).toBe(target - nodes);
        } finally {
          await bed.close();
        }
      },
      RUNS,
    );
  });
});

function games({ cloud: { fleets } }: CloudBed): string[] {
  return fleets.servers(FLEET).flatMap((one) => (isInUse(one) && !isBeingDeleted(one) ? [one.metadata.name] : []));
}

async function play(bed: CloudBed, { players, ends, changes, read, fails, race, isCold }: Minute): Promise<void> {
  const { cloud } = bed;
  const { fleets } = cloud;
  for (const name of games(bed).slice(0, ends)) fleets.endGame(name);
  for (let player = 0; player < players; player++) fleets.allocate(FLEET);
  if (isCold) bed.memory = { tokens: new Map(), pauses: new Map() };
  cloud.api.failure = fails ? 'INTERNAL_ERROR' : undefined;
  cloud.intercept = async ({ verb, resource }, act) => {
    if (race && verb === 'delete' && resource === 'gameservers') fleets.allocate(FLEET);
    return act();
  };
  const left = [...changes];
  let reads = 0;
  cloud.server.fault = ({ call }, act) => {
    const kind = CHANGE.test(call) ? (left.shift() ?? 'none') : reads++ === read.at ? read.harm : 'none';
    if (kind === 'cut') return undefined;
    if (kind === 'throttled') return { status: 429, headers: { 'retry-after': '30' } };
    if (kind === 'error') return { status: 503 };
    const reply = act();
    if (kind === 'killed') bed.kill();
    if (kind === 'error-after') return { status: 500 };
    return kind === 'lost' ? undefined : reply;
  };
  await bed.tick();
}

/** Ends all games and faults, and runs ticks until everything has settled. */
async function quiet(bed: CloudBed): Promise<void> {
  const { cloud } = bed;
  cloud.server.fault = undefined;
  cloud.intercept = undefined;
  cloud.api.failure = undefined;
  for (const name of games(bed)) cloud.fleets.endGame(name);
  for (const minutes of [1, 1, 5, 5, 5, 5, 5, 5, 5]) await bed.tick(minutes);
  bed.pass(6);
}
