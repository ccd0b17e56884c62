import { RetryError } from '../../../lib/errors.ts';
import { reachThroughEks } from '../../../lib/providers/reach-cluster.ts';
import { speedUpTicks } from '../../beds/scaler-direct.ts';
import type { LocalScaler } from '../../beds/scaler-http.ts';
import type { NightBed } from '../../nights/bed.ts';
import type { Tick } from '../course.ts';

const FAILED: Tick = { outcomes: [], failure: 'failed ticks' };

/** Runs the ticks of a bed on which they may fail. */
export class Ticker {
  /** True while the function is not invoked. The events of that time are lost. */
  isStopped = false;
  /** True while requests take the slower way over sockets, because only that has injected faults. */
  meetsFaults = false;
  /** True during a tick. */
  isRunning = false;
  readonly #scaler: LocalScaler;

  constructor({ world }: NightBed) {
    speedUpTicks(world);
    const reachDirectly = world.scaler.reach;
    world.scaler.reach = (reach) => (this.meetsFaults ? reachThroughEks(reach) : reachDirectly(reach));
    this.#scaler = world.scaler;
  }

  async tick(event?: object): Promise<Tick> {
    if (this.isStopped) return { outcomes: [], failure: 'no ticks' };
    this.isRunning = true;
    try {
      const outcome = await this.#scaler.run(event).done;
      if (outcome.kind !== 'done') return FAILED;
      const outcomes = outcome.objects;
      // A group whose provider does not answer fires the same alarm, but has no reason of Degraded.
      return outcomes.some(({ providerError }) => providerError !== undefined) ? { ...FAILED, outcomes } : { outcomes };
    } catch (error) {
      if (error instanceof RetryError) return FAILED;
      throw error;
    } finally {
      this.isRunning = false;
    }
  }
}
