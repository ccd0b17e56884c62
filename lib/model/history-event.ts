import { canonicalJson, sha256 } from '../hash.ts';
import { isId } from '../ids.ts';
import { clip } from '../schema.ts';
import { EVENTS } from '../settings/stored-events.ts';
import type { EpochMs } from '../time.ts';
import type { HistoryEvent } from './history.ts';

/**
 * Builds an event whose id is a hash of its time, kind, subject and `cause`, so that a retry produces the same event.
 * `cause` distinguishes events that would otherwise share an id.
 */
export function historyEvent(fields: Omit<HistoryEvent, 'id'>, cause: string | number = ''): HistoryEvent {
  const { at, kind, pool, slot, serviceId, nodeId, taskId, cluster, group, planId } = fields;
  const identity = { at, kind, pool, slot, serviceId, nodeId, taskId, cluster, group, planId, cause };
  const id = sha256(canonicalJson(identity)).toString('hex', 0, 10);
  return { id, ...fields, message: clip(fields.message, EVENTS.messageLength) };
}

/**
 * Builds the event for a quarantined message, without the reason, which may quote its body. `group` is the SQS group.
 */
export function quarantineEvent(
  queue: 'plans' | 'reports',
  messageId: string,
  at: EpochMs,
  group?: string,
): HistoryEvent {
  const message =
    queue === 'plans'
      ? 'A message of the plan queue was quarantined; see berth quarantine list.'
      : "An agent's message was set aside as invalid; see berth reports list.";
  const place = isId(group) ? { pool: group } : {};
  return historyEvent({ at, kind: 'message-quarantined', level: 'warning', message, code: queue, ...place }, messageId);
}
