import { BerthError } from '../../errors.ts';
import { parsed } from '../../schema.ts';
import { SWEEPER } from '../../settings/settings.ts';
import { sweepKey } from '../../store/keys.ts';
import { sweepFromItem } from '../../store/sweep-store.ts';
import { type SweepRecord, sweepIdSchema } from '../../task-reaper/sweep.ts';
import type { Connection } from '../connection.ts';
import { FailedPages } from './failed-pages.ts';
import { readRecord } from './services.ts';

/** Thrown when a sweep is not done in time. The sweep itself goes on. */
export class SweepTimeoutError extends BerthError {
  static override readonly brand = 'SweepTimeoutError';
  override readonly name = 'SweepTimeoutError';
}

/** Thrown when a page of a sweep has failed too often. The pages after it are not processed. */
export class SweepFailedError extends BerthError {
  static override readonly brand = 'SweepFailedError';
  override readonly name = 'SweepFailedError';
  readonly page: number;

  constructor(sweepId: string, page: number) {
    super(
      `page ${page} of sweep ${sweepId} failed ${SWEEPER.maxReceives} times and is in the failure queue; the ` +
        "sweep has stopped there. The task sweeper's logs show the cause: fix it, sweep again, and delete the " +
        'message',
    );
    this.page = page;
  }
}

/** Thrown when no page of a sweep was done for as long as one page may be retried. */
export class SweepStalledError extends BerthError {
  static override readonly brand = 'SweepStalledError';
  override readonly name = 'SweepStalledError';
}

export interface SweepWaitOptions {
  /** Milliseconds to wait. Default: no limit. */
  readonly timeoutMs?: number;
  /** Milliseconds to wait for the next page to be done. Default: 48 minutes. */
  readonly stalledMs?: number;
  readonly signal?: AbortSignal;
  /** Called with the record whenever it has changed. */
  readonly onProgress?: (record: SweepRecord) => void;
}

/** Milliseconds between two reads of the record. A page takes about a second. */
const READ_MS = 500;

/** Milliseconds for which one page is retried. */
const PAGE_MS = SWEEPER.maxReceives * SWEEPER.visibilitySeconds * 1_000;

/**
 * The progress of a sweep. Undefined if none of its pages is done yet, or if its record has expired. Throws
 * InvalidInputError for an invalid id.
 */
export async function readSweep(connection: Connection, sweepId: string): Promise<SweepRecord | undefined> {
  const item = await readRecord(connection, sweepKey(parsed(sweepIdSchema, sweepId, 'the id of the sweep')));
  return item && sweepFromItem(item);
}

/** Waits until a sweep is done. Throws SweepFailedError, SweepStalledError, SweepTimeoutError. */
export async function waitForSweep(
  connection: Connection,
  sweepId: string,
  {
    timeoutMs = Number.POSITIVE_INFINITY,
    stalledMs = PAGE_MS,
    signal,
    onProgress = () => undefined,
  }: SweepWaitOptions = {},
): Promise<SweepRecord> {
  parsed(sweepIdSchema, sweepId, 'the id of the sweep');
  const until = connection.elapsed() + timeoutMs;
  const abandoned = new FailedPages(connection, sweepId);
  let moved = connection.elapsed();
  for (let page = -1; ; ) {
    // The queue is read before the record: a page that failed here may have been done by another delivery, and then it
    // is done.
    const failed = await abandoned.last();
    const record = await readSweep(connection, sweepId);
    if (record?.finishedAt !== undefined) return record;
    if (failed !== undefined && failed >= (record?.page ?? 0)) throw new SweepFailedError(sweepId, failed);
    if (record && record.page > page) {
      onProgress(record);
      moved = connection.elapsed();
    }
    page = record?.page ?? -1;
    const left = Math.min(until, moved + stalledMs) - connection.elapsed();
    if (left <= 0) throw notDone(sweepId, record, connection.elapsed() >= until ? timeoutMs : undefined, stalledMs);
    await connection.sleep(Math.min(READ_MS, left), signal);
  }
}

function notDone(
  sweepId: string,
  record: SweepRecord | undefined,
  timeoutMs: number | undefined,
  stalledMs: number,
): Error {
  const come = record ? `${record.slots} slots are done` : 'none of its pages is done';
  if (timeoutMs !== undefined) {
    return new SweepTimeoutError(
      `sweep ${sweepId} is not done after ${timeoutMs} ms: ${come}; it continues in the background`,
    );
  }
  return new SweepStalledError(
    `no page of sweep ${sweepId} was done for ${Math.round(stalledMs / 1_000)} seconds: ${come}. Either other ` +
      'sweeps are ahead of it, or the task sweeper is not running: check its logs, and that its event source is ' +
      'enabled. The sweep then continues automatically',
  );
}
