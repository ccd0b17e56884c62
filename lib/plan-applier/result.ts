import { gzip } from '../gzip.ts';
import type { PlanResult, RejectedNode } from '../model/result.ts';
import { clip } from '../schema.ts';
import { RESULTS } from '../settings/settings.ts';
import { type EpochMs, isoTime } from '../time.ts';
import type { Delivery } from './plan-message.ts';

export type ResultFields = Pick<PlanResult, 'status'> & Partial<PlanResult>;

/** The result of a delivery that is decided at `now`, for the commit `index`. Fields that are left out are empty. */
export function resultOf(
  { planId, pool, content, receivedAt }: Delivery,
  { index, now }: { readonly index: number; readonly now: EpochMs },
  { status, rejectedNodes = [], ...fields }: ResultFields,
): PlanResult {
  const evalId = 'plan' in content ? content.plan.evalId : undefined;
  return {
    planId,
    pool,
    ...(evalId === undefined ? {} : { evalId }),
    status,
    index,
    refreshIndex: status === 'partial' || status === 'rejected' ? index : 0,
    committed: { placements: 0, stops: 0, preemptions: 0 },
    rejectedNodes: withShortenedMessages(rejectedNodes),
    ineligibleNodes: [],
    alreadyGone: [],
    problems: [],
    ...fields,
    receivedAt: isoTime(receivedAt),
    appliedAt: isoTime(now),
  };
}

/** How many rejected nodes keep their messages when the full list is too large for a DynamoDB item. */
const MAX_NODES_WITH_MESSAGE = 50;

function withShortenedMessages(nodes: readonly RejectedNode[]): RejectedNode[] {
  const clipped = nodes.map((node) => ({ ...node, message: clip(node.message, RESULTS.maxMessageLength) }));
  if (Buffer.byteLength(JSON.stringify(clipped)) <= RESULTS.maxBytes) return clipped;
  return clipped.map((node, at) => (at < MAX_NODES_WITH_MESSAGE ? node : { ...node, message: '' }));
}

/** True if an item can hold the result, compressed if need be. After the commit point it would be too late to find out. */
export function fitsItem(result: PlanResult): boolean {
  const { rejectedNodes, alreadyGone, preempted = [] } = result;
  const isShort = rejectedNodes.length + alreadyGone.length + preempted.length <= MAX_NODES_WITH_MESSAGE;
  return isShort || gzip(JSON.stringify(result)).length <= RESULTS.maxBytes;
}
