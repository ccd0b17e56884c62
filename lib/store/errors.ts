import { BugError, ConflictError, isStoreError, PermanentError, RetryError, type StoreError } from '../errors.ts';

/**
 * Translates DynamoDB and SQS errors into the four store errors, which tell the caller what to do: retry later, read
 * again, quarantine the message, or stop because of a bug. An error that is not listed here counts as a bug.
 */

/** The class of an error. `throttled` is a special case of `retry`, and `denied` one of `bug`. */
type ErrorKind = 'retry' | 'throttled' | 'conflict' | 'permanent' | 'denied' | 'bug';

/** Builds a lookup Map. A plain object would also have inherited entries, such as `constructor`. */
function lookupMap<K>(kinds: Readonly<Record<string, K>>): ReadonlyMap<string, K> {
  return new Map(Object.entries(kinds));
}

/** SQS cannot use the key that encrypts a queue. */
const KMS_ERRORS = ['KmsAccessDenied', 'KmsDisabled', 'KmsInvalidState', 'KmsNotFound', 'KmsInvalidKeyUsage'];

/** Names of exceptions (DynamoDB API reference, common errors, SDK). */
const EXCEPTIONS: ReadonlyMap<string, ErrorKind> = lookupMap({
  ConditionalCheckFailedException: 'conflict',
  TransactionConflictException: 'conflict',
  ReplicatedWriteConflictException: 'conflict',
  TransactionInProgressException: 'retry',
  ProvisionedThroughputExceededException: 'throttled',
  ThrottlingException: 'throttled',
  RequestLimitExceeded: 'throttled',
  // SQS: too many requests for one queue, or for the key that encrypts its messages.
  RequestThrottled: 'throttled',
  KmsThrottled: 'throttled',
  LimitExceededException: 'throttled',
  InternalServerError: 'retry',
  InternalFailure: 'retry',
  ServiceUnavailable: 'retry',
  ServiceUnavailableException: 'retry',
  // Clocks: a frozen environment wakes up and sends a signature that has expired (aws/aws-sdk-js-v3#7605).
  InvalidSignatureException: 'retry',
  RequestExpired: 'retry',
  ExpiredTokenException: 'retry',
  ExpiredToken: 'retry',
  // Network failures, by the names that Node and the SDK give them.
  TimeoutError: 'retry',
  RequestTimeout: 'retry',
  AbortError: 'retry',
  NetworkingError: 'retry',
  ECONNREFUSED: 'retry',
  ECONNRESET: 'retry',
  EPIPE: 'retry',
  ETIMEDOUT: 'retry',
  ENOTFOUND: 'retry',
  EAI_AGAIN: 'retry',
  EHOSTUNREACH: 'retry',
  ENETUNREACH: 'retry',
  ValidationException: 'permanent',
  ItemCollectionSizeLimitExceededException: 'permanent',
  IdempotentParameterMismatchException: 'bug',
  ResourceNotFoundException: 'bug',
  AccessDeniedException: 'denied',
  // SQS's name for AccessDeniedException.
  AccessDenied: 'denied',
  UnrecognizedClientException: 'denied',
  InvalidClientTokenId: 'denied',
  ...Object.fromEntries(KMS_ERRORS.map((name) => [name, 'denied' as const])),
});

/** Codes of `CancellationReasons` (DynamoDB API reference, TransactWriteItems). */
const CANCELLATION_REASONS: ReadonlyMap<string, ErrorKind | 'none'> = lookupMap({
  None: 'none',
  ConditionalCheckFailed: 'conflict',
  TransactionConflict: 'conflict',
  ProvisionedThroughputExceeded: 'throttled',
  ThrottlingError: 'throttled',
  ItemCollectionSizeLimitExceeded: 'permanent',
  ValidationError: 'permanent',
});

/** Milliseconds that AWS advises to wait at least before a transaction that is still in progress is sent again. */
const IN_PROGRESS_MS = 5_000;

/**
 * One reason of a cancelled transaction. It has the item if the action asked for it, as attribute values (see
 * `failedItem`).
 */
export interface CancellationReason {
  readonly Code?: string | undefined;
  readonly Message?: string | undefined;
  readonly Item?: Record<string, unknown> | undefined;
}

/**
 * The reasons of a cancelled transaction, one per action in the order of the request. Undefined for any other error.
 */
export function cancellationReasons(error: unknown): readonly CancellationReason[] | undefined {
  if (!(error instanceof Error) || error.name !== 'TransactionCanceledException') return undefined;
  const { CancellationReasons } = error as { CancellationReasons?: readonly CancellationReason[] };
  return CancellationReasons ?? [];
}

/** `error` as a store error, with the original as its cause. A store error is returned unchanged. */
export function storeError(error: unknown): StoreError {
  if (isStoreError(error)) return error;
  const reasons = cancellationReasons(error);
  const message = describe(error);
  if (isIndexUnready(error)) return newStoreError('retry', `${message}; ${INDEX_ADVICE}`, error);
  if (reasons) return newStoreError(worstOf(reasons), message, error);
  const kind = namesOf(error)
    .map((name) => EXCEPTIONS.get(name))
    .find((found) => found !== undefined);
  return newStoreError(kind ?? (isServerFault(error) ? 'retry' : 'bug'), message, error);
}

const INDEX_ADVICE =
  'the index is still being built, or is absent during an upgrade: finish the upgrade, and try again when the index is ACTIVE (docs/reference/early-releases.md)';

/** True if a global secondary index is backfilling or absent. DynamoDB has no error code for that, only a message. */
function isIndexUnready(error: unknown): boolean {
  if (!(error instanceof Error) || error.name !== 'ValidationException') return false;
  return /backfilling global secondary index|does not have the specified index/i.test(error.message);
}

/** Awaits `request` and throws its errors as store errors. */
export async function orStoreError<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (error) {
    throw storeError(error);
  }
}

/**
 * Error codes of single statements that cancelled transactions do not have (DynamoDB API reference,
 * BatchStatementError).
 */
const STATEMENT_ERRORS: ReadonlyMap<string, ErrorKind> = lookupMap({
  RequestLimitExceeded: 'throttled',
  InternalServerError: 'retry',
  ResourceNotFound: 'bug',
  AccessDenied: 'denied',
  DuplicateItem: 'bug',
});

/** The error of one statement of a batch, as a store error. */
export function statementError({ Code, Message }: Pick<CancellationReason, 'Code' | 'Message'>): StoreError {
  const kind = STATEMENT_ERRORS.get(Code ?? '') ?? CANCELLATION_REASONS.get(Code ?? '') ?? 'bug';
  return newStoreError(kind === 'none' ? 'bug' : kind, `${Code}: ${Message}`, undefined);
}

/**
 * The kind of a cancelled transaction with several reasons. An unknown reason outweighs all others, and a permanent one
 * those that may pass. Throttling outweighs a conflict, since an immediate retry would make it worse
 * (antiwork/gumroad#7454).
 */
function worstOf(reasons: readonly CancellationReason[]): ErrorKind {
  const kinds = reasons.map(({ Code }) => CANCELLATION_REASONS.get(Code ?? 'None') ?? 'bug');
  for (const kind of ['bug', 'permanent', 'throttled', 'conflict'] as const) if (kinds.includes(kind)) return kind;
  return 'bug';
}

function newStoreError(kind: ErrorKind, message: string, cause: unknown): StoreError {
  switch (kind) {
    case 'retry':
    case 'throttled':
      return new RetryError(message, {
        cause,
        afterMs: namesOf(cause).includes('TransactionInProgressException') ? IN_PROGRESS_MS : 0,
        throttled: kind === 'throttled',
      });
    case 'conflict':
      return new ConflictError(message, { cause });
    case 'permanent':
      return new PermanentError(message, { cause });
    case 'denied':
    case 'bug':
      return new BugError(message, { cause, denied: kind === 'denied' });
  }
}

/**
 * The names of an error: its own, its code, and those of the errors that it wraps. A connection that is refused on
 * every address wraps one error per address.
 */
function namesOf(error: unknown): string[] {
  if (typeof error !== 'object' || error === null) return [];
  const { name, code, errors, cause } = error as { name?: unknown; code?: unknown; errors?: unknown; cause?: unknown };
  const own = [name, code].filter((value): value is string => typeof value === 'string');
  const inner = [...(Array.isArray(errors) ? errors : []), ...(cause === undefined ? [] : [cause])];
  return [...own, ...inner.flatMap(namesOf)];
}

function isServerFault(error: unknown): boolean {
  if (typeof error !== 'object' || error === null) return false;
  const { $metadata, $retryable } = error as { $metadata?: { httpStatusCode?: number }; $retryable?: unknown };
  return $retryable !== undefined || ($metadata?.httpStatusCode ?? 0) >= 500;
}

/** One line for the log: the error, and which table or index was throttled and why, if DynamoDB says so. */
function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const counts = new Map<string, number>();
  for (const { Code, Message } of cancellationReasons(error) ?? []) {
    if (Code === undefined || Code === 'None') continue;
    // The message of a validation error says what is wrong. That of a failed condition adds nothing.
    const reason = CANCELLATION_REASONS.get(Code) === 'permanent' && Message ? `${Code} (${Message})` : Code;
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  const cancelled = [...counts].map(([code, count]) => `${count} ${code}`).join(', ');
  // The field of ThrottlingException begins with a small letter, that of the older exceptions with a capital.
  type Reasons = readonly { reason?: string; resource?: string }[];
  const { ThrottlingReasons, throttlingReasons = ThrottlingReasons ?? [] } = error as Error & {
    ThrottlingReasons?: Reasons;
    throttlingReasons?: Reasons;
  };
  const throttled = throttlingReasons.map(({ reason, resource }) => `${reason} on ${resource}`).join(', ');
  const key = KMS_ERRORS.includes(error.name)
    ? '; the KMS key of the queue must be enabled, and allow this role kms:GenerateDataKey and kms:Decrypt'
    : '';
  return `${error.name}: ${cancelled || error.message}${throttled && ` (${throttled})`}${key}`;
}
