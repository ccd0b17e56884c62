import { ADMISSION_DENIED } from '../../errors.ts';
import { SCALER } from '../../settings/settings.ts';
import type { Finding, Operation, TickError } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import type { PoolMemory } from '../state/memory.ts';
import type { PoolState } from '../state/observation.ts';

/** The operations that never cause WritesFailing, because they are reads or their failures are reported separately. */
const REPORTED_ELSEWHERE: readonly Operation[] = ['read', 'readRegistry', 'register', 'unregister', 'endMachine'];

/**
 * Reports writes that have failed twice: the same write, or the same operation in consecutive ticks, because a broken
 * webhook may reject different objects each time. Also returns the failures to store.
 */
export function failedWrites(
  errors: readonly TickError[],
  { memory = {}, capabilities, now }: Pick<PoolState, 'memory' | 'capabilities' | 'now'>,
): { readonly findings: readonly Finding[]; readonly failed: PoolMemory['failed'] } {
  const before = (memory.failed ?? []).filter(({ at }) => !hasLasted(at, SCALER.failedWriteSeconds, now));
  // GKE and AKS reject a scale-up for which they lack capacity. That is reported as CapacityShortage.
  const isCapacityError = ({ operation, kind }: TickError) =>
    operation === 'increase' && kind === 'rejected' && capabilities.isAsynchronous;
  // Ignore conflicts, which are only lost races, and denials, which are already reported the first time.
  const writes = errors
    .filter((error) => !isCapacityError(error))
    .filter(
      ({ operation, kind, code }) =>
        !REPORTED_ELSEWHERE.includes(operation) &&
        kind !== 'conflict' &&
        kind !== 'denied' &&
        code !== ADMISSION_DENIED,
    );
  const repeated = writes.filter(({ operation, subject }) =>
    before.some((one) => one.operation === operation && (one.subject === subject || one.at === memory.seen?.at)),
  );
  const messages = lastOfEachKind(repeated).map(
    ({ operation, subject, message }) => `${operation} of ${subject} has failed again: ${message}`,
  );
  if (memory.unpublished !== undefined && memory.unpublished.ticks > 1) messages.push(memory.unpublished.message);
  // Only the end of the list is stored, so put one failure of each operation there.
  const added = [...new Set([...lastOfEachKind(writes), ...writes])]
    .reverse()
    .map(({ operation, subject }) => ({ operation, subject, at: now }));
  return {
    findings: messages.map((message) => ({ reason: 'WritesFailing', message })),
    failed: [...before, ...added].slice(-SCALER.failedWritesRemembered),
  };
}

function lastOfEachKind(errors: readonly TickError[]): TickError[] {
  return [...new Map(errors.map((error) => [error.operation, error])).values()];
}
