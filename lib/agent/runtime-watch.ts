import { AGENT } from './options.ts';

/** The value of the node's label `berth.driver.container`. */
export type RuntimeHealth = 'true' | 'unresponsive' | 'down';

/** Monitors whether the container runtime responds. Times come from `performance.now`. */
export class RuntimeWatch {
  readonly #probe: () => Promise<unknown>;
  readonly #onChange: () => void;
  readonly #onFailure: ((error: unknown) => void) | undefined;
  #health: RuntimeHealth | undefined;
  #silentMs = 0;
  #firstFailureAt: number | undefined;
  #probing: Promise<void> | undefined;
  #probeAt = 0;
  #tickedAt = performance.now();

  /**
   * With `hasContainers`, the health starts as `unresponsive` instead of undefined. Without its driver label, the node would
   * lose its tasks at once.
   */
  constructor(
    probe: () => Promise<unknown>,
    hasContainers: boolean,
    onChange: () => void,
    onFailure?: (error: unknown) => void,
  ) {
    this.#onFailure = onFailure;
    this.#probe = probe;
    this.#onChange = onChange;
    this.#health = hasContainers ? 'unresponsive' : undefined;
  }

  /** Undefined until the runtime first responds, unless the node already had containers. */
  get health(): RuntimeHealth | undefined {
    return this.#health;
  }

  /** Records that the runtime has completed a request. It is then only busy and not down, however long a probe takes. */
  readonly recordResponse = (): void => {
    this.#silentMs = 0;
    this.#firstFailureAt = undefined;
  };

  /**
   * Updates how long the runtime has not responded, and starts a probe if one is due. Returns the promise of the running
   * probe, if any.
   */
  tick(): Promise<void> | undefined {
    const now = performance.now();
    // Time in which the agent itself did not run, as on a machine that swaps, says nothing about the runtime.
    if (this.#probing !== undefined)
      this.#setUnresponsiveTime(this.#silentMs + Math.min(now - this.#tickedAt, 2 * AGENT.retryMs));
    else if (now >= this.#probeAt) this.#probing = this.#runProbe(now);
    this.#tickedAt = now;
    return this.#probing;
  }

  async #runProbe(began: number): Promise<void> {
    const hasAnswered = await this.#probe().then(
      () => true,
      (error: unknown) => {
        this.#onFailure?.(error);
        return false;
      },
    );
    const now = performance.now();
    this.#probing = undefined;
    if (hasAnswered) {
      this.recordResponse();
      // Only a quick response makes the runtime healthy again, so that one that is always slow does not flap.
      if (this.#health === undefined || now - began < AGENT.unresponsiveMs) this.#setHealth('true');
    } else {
      this.#firstFailureAt ??= now - this.#silentMs;
      this.#setUnresponsiveTime(Math.max(this.#silentMs, now - this.#firstFailureAt));
    }
    const isSettled = this.#health === undefined || (hasAnswered && this.#health === 'true');
    this.#probeAt = now + (isSettled ? AGENT.probeMs : 0);
  }

  #setUnresponsiveTime(ms: number): void {
    this.#silentMs = ms;
    if (this.#health !== undefined && ms >= AGENT.runtimeDownMs) this.#setHealth('down');
    else if (this.#health === 'true' && ms >= AGENT.unresponsiveMs) this.#setHealth('unresponsive');
  }

  #setHealth(health: RuntimeHealth): void {
    if (health === this.#health) return;
    this.#health = health;
    this.#onChange();
  }
}
