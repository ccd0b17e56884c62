import { problemsOf } from '../../lib/schema.ts';
import { PLATFORM, SWEEPER } from '../../lib/settings/settings.ts';
import { type SweepPage, sweepPageSchema } from '../../lib/task-reaper/sweep.ts';

/** Reads the page that a message holds, or says why it holds none. */
export function readPage(body: string): { readonly page: SweepPage } | { readonly reason: string } {
  if (Buffer.byteLength(body) > PLATFORM.messageBytes) return { reason: 'the message is longer than 1 MiB' };
  let input: unknown;
  try {
    input = JSON.parse(body);
  } catch (error) {
    return { reason: `not JSON: ${(error as Error).message}` };
  }
  const outcome = sweepPageSchema.safeParse(input);
  if (outcome.success) return { page: outcome.data };
  const problems = problemsOf(outcome.error, input).map(({ path, message }) => `${path}: ${message}`);
  return { reason: `not a page of a sweep: ${problems.join('; ')}` };
}

/** Returns the page size for a receive count. It halves with each redelivery, in case the last attempt timed out. */
export function pageSizeFor(receives: number): number {
  return Math.max(10, Math.floor(SWEEPER.pageTasks / 2 ** Math.max(0, receives - 1)));
}
