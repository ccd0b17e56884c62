import { expect, it } from 'vitest';
import { Dice } from '../models/plan-histories.ts';
import { RUN_SEED, sized, USER_HISTORIES_MS } from '../support/tries.ts';
import { Bed } from './bed.ts';
import { tick, VOLUME } from './services.ts';

/**
 * Services that share a new volume are applied while their pulls fail for a while. One node may be broken for good, and so may
 * the image of one more service.
 */
async function play(seed: number): Promise<void> {
  const dice = new Dice(seed);
  const nodes = dice.pick([1, 2, 3, 5]);
  const bed = new Bed({ nodes });
  const broken = nodes > 1 && dice.oneIn(2) ? `n${dice.random.integer(1, nodes)}` : undefined;
  const timeoutMs = dice.pick([0, 60, 120]) * 1000;
  const pulls = new Map<string, { failUntil: number; takeMs: number }>();
  const pulledAt = new Map<string, number>();
  bed.agent = ({ taskId, serviceId, nodeId }, usual) => {
    if (usual !== 'running') return usual;
    const since = pulledAt.get(taskId) ?? bed.now;
    pulledAt.set(taskId, since);
    const pull = pulls.get(serviceId);
    if (nodeId === broken) return bed.now < since + timeoutMs ? undefined : 'rejected';
    if (!pull || since < pull.failUntil) return 'rejected';
    return bed.now < since + pull.takeMs ? undefined : usual;
  };
  const services = ['db', 'backup', 'export'].slice(0, dice.pick([2, 3]));
  if (dice.oneIn(3)) bed.define('typo', { mounts: VOLUME });
  for (const service of services) {
    const failUntil = bed.now + dice.pick([0, 20, 60, 300, 900]) * 1000;
    pulls.set(service, { failUntil, takeMs: dice.pick([0, 5, 20, 60]) * 1000 });
    bed.define(service, { mounts: VOLUME, restart: { delaySeconds: dice.pick([5, 5, 0, 20]) } });
    await bed.run(dice.pick([0, 0, 1, 45, 100]));
  }
  await tick(bed, 3_600, 10);

  const started = services.flatMap((service) => bed.history(service).filter(({ stateTimes }) => stateTimes.running));
  const copies = new Set(started.map(({ nodeId }) => nodeId)).size;
  const running = services.filter((service) => bed.running(service).length === 1);
  expect({ seed, copies, running }).toEqual({ seed, copies: 1, running: services });
}

it(
  'services that share a new volume all start on one node, however their pulls fail',
  async () => {
    for (let at = 0; at < sized(40, 1_000); at++) await play(RUN_SEED + at);
  },
  USER_HISTORIES_MS,
);
