import type { EpochMs } from '../time.ts';
import type { Eligibility } from './node.ts';
import type { NodeEvent } from './profile.ts';

/**
 * Writes and parses the messages of a node's eligibility events. A stored event cannot get a `kind` field: older
 * versions drop unknown fields, so their conditional writes of the list would always fail. If you reword a message,
 * keep parsing the old text, which the test has.
 */

/** The number of rejections within a window that made a node ineligible. */
interface Rejections {
  readonly count: number;
  readonly seconds: number;
}

export function madeIneligibleText({ count, seconds }: Rejections): string {
  return `made ineligible: rejected ${count} times in ${seconds} seconds`;
}

export function eligibilitySetText(eligibility: Eligibility, was: Eligibility): string {
  return was === eligibility ? `${eligibility} for good` : `${eligibility}, was ${was}`;
}

export const REMOVAL_TEXT = 'down and ineligible: it is being removed, its tasks are orphaned';

const INELIGIBLE_BY_REJECTIONS = /^made ineligible: rejected (\d+) times in (\d+) seconds$/;
const INELIGIBLE_EXPLICITLY = /^(down and )?ineligible\b/;

export interface Ineligibility {
  readonly at: EpochMs;
  /** Undefined if the node was made ineligible explicitly, and not by rejections. */
  readonly rejections?: Rejections;
}

/** When and why a node was last made ineligible; undefined if none of its events says so. */
export function lastIneligibilityIn(events: readonly NodeEvent[]): Ineligibility | undefined {
  for (const { at, message } of events.toReversed()) {
    const marked = INELIGIBLE_BY_REJECTIONS.exec(message);
    if (marked) return { at, rejections: { count: Number(marked[1]), seconds: Number(marked[2]) } };
    if (INELIGIBLE_EXPLICITLY.test(message)) return { at };
  }
  return undefined;
}
