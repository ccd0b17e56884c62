import type { CallError } from '../../errors.ts';
import type { Operations } from '../state/ports.ts';
import { recordError, rememberOperations, type Termination, type TickContext, tryCall } from './tick-context.ts';

/**
 * Makes every call by which a tick terminates a machine, and records its result as an action or an error. It checks
 * nothing, not even the deadline: each caller has guards of its own, which `lib/node-scaler/README.md` lists.
 */

/** Terminates one machine. Returns the error if that failed, or if the result is unknown. */
export async function terminateOne(context: TickContext, termination: Termination): Promise<CallError | undefined> {
  const result = await tryCall(() => context.provider.endMachine(termination.machine));
  const error = result.ok ? undefined : result.error;
  recordResult(context, termination, error);
  return error;
}

/**
 * Terminates machines with one call, because a cloud may allow only one operation at a time. The cloud may refuse only
 * some of them, so `onResult` is called for each.
 */
export async function terminateTogether<T extends Termination>(
  context: TickContext,
  operations: Operations,
  terminations: readonly T[],
  onResult?: (termination: T, error: CallError | undefined) => Promise<unknown>,
): Promise<void> {
  const instances = terminations.flatMap(({ machine }) => machine.instance ?? []);
  const result = await tryCall(() => operations.endMachines(instances, (all) => rememberOperations(context, all)));
  for (const termination of terminations) {
    const error = result.ok ? result.value.get(termination.machine.instance ?? '') : result.error;
    recordResult(context, termination, error);
    await onResult?.(termination, error);
  }
}

function recordResult(context: TickContext, { machine, why }: Termination, error: CallError | undefined): void {
  if (error === undefined) context.actions.push({ kind: 'machine-ended', ...machine, ...(why && { why }) });
  else recordError(context, 'endMachine', machine.node, error);
}
