/** Tells each problem once, however often it is met, and then that it is over. */
export class Problems {
  readonly #warn: (line: string) => void;
  readonly #told = new Map<string, string>();

  constructor(warn: (line: string) => void) {
    this.#warn = warn;
  }

  /** `what` could not be done, such as `send reports`. */
  met(what: string, error: unknown): void {
    const reason = reasonOf(error);
    if (this.#told.get(what) !== reason) this.#warn(`cannot ${what}, trying again: ${reason}`);
    this.#told.set(what, reason);
  }

  /** Tells of a failure of `work` in place of throwing it. The caller tries again later. */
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
