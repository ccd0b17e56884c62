/**
 * Base of every error that Berth throws on purpose. Each class says what the caller must do: try again later, look
 * again, park the request, or stop. Ask with `instanceof`: it compares the brand of the class, so two copies of this
 * package (a worker's own and that of a library it uses) know each other's errors.
 */
export abstract class BerthError extends Error {
  /** Identifies the class in every copy of this package. A class without a brand of its own is compared by identity. */
  static readonly brand: string = 'BerthError';

  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: `this` is the class on the right of `instanceof`, often a subclass.
    return isInstance(value, this);
  }
}

function isInstance(value: unknown, asked: typeof BerthError): boolean {
  const brand = brandOf(asked);
  let type: unknown = typeof value === 'object' ? value?.constructor : undefined;
  while (typeof type === 'function') {
    if (type === asked || (brand !== undefined && brandOf(type) === brand)) return true;
    type = Object.getPrototypeOf(type);
  }
  return false;
}

function brandOf(type: object): string | undefined {
  return Object.hasOwn(type, 'brand') ? (type as typeof BerthError).brand : undefined;
}

/** The database or a queue is busy or unreachable: the same request may succeed later. */
export class RetryError extends BerthError {
  static override readonly brand = 'RetryError';
  override readonly name = 'RetryError';
  /** Shortest pause in milliseconds before the next try, where the service names one. Default 0. */
  readonly afterMs: number;
  /** True if the service rejected the request because there were too many. */
  readonly throttled: boolean;

  constructor(message: string, options?: ErrorOptions & { afterMs?: number; throttled?: boolean }) {
    super(message, options);
    this.afterMs = options?.afterMs ?? 0;
    this.throttled = options?.throttled ?? false;
  }
}

/** Another writer was faster, or a condition did not hold: read again and decide again. */
export class ConflictError extends BerthError {
  static override readonly brand = 'ConflictError';
  override readonly name = 'ConflictError';
}

/** The request can never succeed as it is: park whatever asked for it. A plan message goes to the quarantine queue. */
export class PermanentError extends BerthError {
  static override readonly brand = 'PermanentError';
  override readonly name = 'PermanentError';
}

/** The code or the deployment is wrong. Never turned into an answer. */
export class BugError extends BerthError {
  static override readonly brand: string = 'BugError';
  override readonly name: string = 'BugError';
  /** True if the caller lacks the right to send the request. */
  readonly denied: boolean;

  constructor(message: string, options?: ErrorOptions & { denied?: boolean }) {
    super(message, options);
    this.denied = options?.denied ?? false;
  }
}

/** The errors with which a request to the database or to a queue can fail. */
export type StoreError = RetryError | ConflictError | PermanentError | BugError;

/** True if `error` is one of the four that a store throws. */
export function isStoreError(error: unknown): error is StoreError {
  return (
    error instanceof RetryError ||
    error instanceof ConflictError ||
    error instanceof PermanentError ||
    error instanceof BugError
  );
}

/**
 * Why Kubernetes, AWS or a hook did not do what it was asked for:
 * - `conflict`: somebody else changed the thing first, or is changing it. The next tick looks again.
 * - `throttled`: too many calls. No more calls of that sort in this tick.
 * - `rejected`: certainly not done, and asking again at once would not help.
 * - `unknown`: it may have been done, or may still be.
 * - `denied`: the caller lacks the right, so it may do nothing else of that sort either.
 */
export type CallErrorKind = 'conflict' | 'throttled' | 'rejected' | 'unknown' | 'denied';

/**
 * Code of a call that an admission webhook or policy denied. Its kind is `rejected`: the answer is about this one
 * object and says nothing about rights or other objects.
 */
export const ADMISSION_DENIED = 'AdmissionDenied';

/**
 * Thrown by every port of the node scaler when Kubernetes, AWS or a hook does not do what it was asked for. Deleting
 * something that is already gone is no error: the port reports it as done.
 */
export class CallError extends BerthError {
  static override readonly brand = 'CallError';
  override readonly name = 'CallError';
  readonly kind: CallErrorKind;
  /** The answering service's own code: `ResourceInUseException`, `409`, `RESOURCE_EXHAUSTED`. */
  readonly code: string;

  constructor(kind: CallErrorKind, code: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
    this.code = code;
  }
}
