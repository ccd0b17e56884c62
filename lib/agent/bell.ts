/** A wake-up signal, which lets one loop sleep until it is needed. If the loop is awake, `notify` ends its next sleep at once. */
export class Bell {
  #isNotified = false;
  #wake: (() => void) | undefined;
  readonly #followers: Bell[] = [];

  /** Returns a wake-up signal for another loop, which is notified whenever this one is. */
  follower(): Bell {
    const follower = new Bell();
    this.#followers.push(follower);
    return follower;
  }

  readonly notify = (): void => {
    this.#isNotified = true;
    this.#wake?.();
    for (const follower of this.#followers) follower.notify();
  };

  async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        signal?.removeEventListener('abort', wake);
        this.#wake = undefined;
        resolve();
      };
      const timer = setTimeout(wake, this.#isNotified || signal?.aborted ? 0 : Math.max(ms, 0));
      signal?.addEventListener('abort', wake);
      this.#wake = wake;
    });
    this.#isNotified = false;
  }
}

/** The result of `work`, or undefined if that takes longer than `ms`. The work itself goes on. */
export async function waitAtMost<T>(ms: number, work: Promise<T> | undefined): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(resolve, Math.min(ms, 2 ** 31 - 1), undefined);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}
