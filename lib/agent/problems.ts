/** Logs each problem once, however often it recurs, and logs again when it is resolved. */
export class Problems {
  readonly #warn: (line: string) => void;
  readonly #told = new Map<string, string>();

  constructor(warn: (line: string) => void) {
    this.#warn = warn;
  }

  /** Logs a failure that will be retried. `what` names the operation, such as `send reports`. */
  met(what: string, error: unknown): void {
    const reason = reasonOf(error);
    if (this.#told.get(what) !== reason) this.#warn(`cannot ${what}, trying again: ${reason}`);
    this.#told.set(what, reason);
  }

  /**
   * Logs a failure of the operation `what`, which the agent skips. Errors with the same code, such as a full disk, count as
   * repeats.
   */
  passOver(what: string, error: unknown): undefined {
    const cause = codeOf(error) ?? reasonOf(error);
    if (this.#told.get(what) !== cause) this.#warn(`cannot ${what}: ${reasonOf(error)}`);
    this.#told.set(what, cause);
  }

  /** Runs `work`, and logs a failure instead of throwing it. The caller tries again later. */
  async attempt(what: string, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
      this.over(what);
    } catch (error) {
      this.met(what, error);
    }
  }

  over(what: string): void {
    if (this.#told.delete(what)) this.#warn(`can ${what} again`);
  }
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code;
}
