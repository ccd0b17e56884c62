/** Logs each problem once, however often it recurs, and logs again when it is resolved. */
export class Problems {
  readonly #warn: (line: string) => void;
  readonly #loggedReasons = new Map<string, string>();

  constructor(warn: (line: string) => void) {
    this.#warn = warn;
  }

  /** Logs a failure that will be retried. `what` names the operation, such as `send reports`. */
  warnRetrying(what: string, error: unknown): void {
    const reason = reasonOf(error);
    if (this.#loggedReasons.get(what) !== reason) this.#warn(`cannot ${what}, trying again: ${reason}`);
    this.#loggedReasons.set(what, reason);
  }

  /**
   * Logs a failure of the operation `what`, which the agent skips. Errors with the same code, such as a full disk, count as
   * repeats.
   */
  warnSkipped(what: string, error: unknown): undefined {
    const cause = codeOf(error) ?? reasonOf(error);
    if (this.#loggedReasons.get(what) !== cause) this.#warn(`cannot ${what}: ${reasonOf(error)}`);
    this.#loggedReasons.set(what, cause);
  }

  /** Runs `work`, and logs a failure instead of throwing it. The caller tries again later. */
  async attempt(what: string, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
      this.markResolved(what);
    } catch (error) {
      this.warnRetrying(what, error);
    }
  }

  markResolved(what: string): void {
    if (this.#loggedReasons.delete(what)) this.#warn(`can ${what} again`);
  }
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}
