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
