import { type EventBridgeClient, PutEventsCommand } from '@aws-sdk/client-eventbridge';
import { abortable } from '../lib/aws/requests.ts';
import { BerthError } from '../lib/errors.ts';

/** An event for the bus. `appliedAt` is its time, in RFC 3339. */
export interface BusEvent {
  readonly type: string;
  readonly detail: { readonly appliedAt: string };
}

/** The source of every event. Rules match it with `{"source": ["berth"]}`. */
const SOURCE = 'berth';
/** The maximum number of entries in one PutEvents request. */
export const MAX_EVENTS_PER_REQUEST = 10;

/** Thrown if events could not be sent, or the bus rejected some of them. */
export class EventsError extends BerthError {
  static override readonly brand = 'EventsError';
  override readonly name = 'EventsError';
  /** How many events the bus has not taken. */
  readonly unsent: number;

  constructor(message: string, options: ErrorOptions & { readonly unsent: number }) {
    super(message, options);
    this.unsent = options.unsent;
  }
}

/**
 * Sends events to the bus. Throws an EventsError if one of them fails. A caller that retries sends all of them again,
 * so consumers may see some of them twice.
 */
export async function putEvents(
  client: EventBridgeClient,
  bus: string,
  events: readonly BusEvent[],
  signal?: AbortSignal,
): Promise<void> {
  for (let at = 0; at < events.length; at += MAX_EVENTS_PER_REQUEST) {
    const Entries = events.slice(at, at + MAX_EVENTS_PER_REQUEST).map(({ type, detail }) => ({
      EventBusName: bus,
      Source: SOURCE,
      DetailType: type,
      Time: new Date(detail.appliedAt),
      Detail: JSON.stringify(detail),
    }));
    const response = await client.send(new PutEventsCommand({ Entries }), abortable(signal)).catch((error: Error) => {
      const unsent = events.length - at;
      throw new EventsError(
        `${unsent} events could not be sent to the event bus ${bus}: ${error.name}: ${error.message}`,
        {
          cause: error,
          unsent,
        },
      );
    });
    const failed = response.Entries?.filter(({ ErrorCode }) => ErrorCode !== undefined) ?? [];
    const rejected = Math.max(failed.length, response.FailedEntryCount ?? 0);
    if (rejected > 0) {
      const [first] = failed;
      throw new EventsError(
        `the event bus ${bus} rejected ${rejected} events: ${first?.ErrorCode} ${first?.ErrorMessage}`,
        { unsent: rejected + events.length - at - Entries.length },
      );
    }
  }
}
