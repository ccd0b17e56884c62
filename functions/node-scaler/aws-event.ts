import * as z from 'zod/mini';
import type { Announcement } from '../../lib/node-scaler/state/observation.ts';
import { parsed } from '../../lib/schema.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';

const text = z.optional(z.string());

/** The fields that matter in the events of EC2, AWS Health and EC2 Auto Scaling, as their user guides show them. */
const eventSchema = z.object({
  'detail-type': z.string(),
  account: z.string(),
  region: z.string(),
  time: z.iso.datetime({ offset: true }),
  detail: z.object({
    'instance-id': text,
    state: text,
    EC2InstanceId: text,
    eventTypeCategory: text,
    statusCode: text,
    affectedEntities: z.optional(z.array(z.object({ entityValue: text, status: text }))),
  }),
});
type Event = z.output<typeof eventSchema>;

/** An event that a rule of EventBridge delivers. */
export interface AwsEvent {
  readonly account: string;
  readonly region: string;
  /** True for the event that a forwarding rule sends now and then to show that it works. */
  readonly isHeartbeat: boolean;
  /** The instances that are about to be interrupted, stopped or terminated. Empty for other events. */
  readonly announcements: readonly Announcement[];
}

/** Reads an event of EventBridge. Returns undefined for any other input, and throws InvalidInputError for a malformed one. */
export function readAwsEvent(input: unknown): AwsEvent | undefined {
  if (typeof input !== 'object' || input === null || !('detail-type' in input)) return undefined;
  const event = parsed(eventSchema, input, 'the event');
  const [kind, at] = [kindOf(event), Date.parse(event.time) as EpochMs];
  return {
    account: event.account,
    region: event.region,
    isHeartbeat: event['detail-type'] === 'Scheduled Event',
    announcements: kind === undefined ? [] : instancesOf(event).map((instance) => ({ instance, kind, at })),
  };
}

const KIND_BY_INSTANCE_STATE: ReadonlyMap<unknown, Announcement['kind']> = new Map([
  ['stopping', 'stopping'],
  ['stopped', 'stopping'],
  ['shutting-down', 'terminating'],
  ['terminated', 'terminating'],
]);

function kindOf({ 'detail-type': type, detail }: Event): Announcement['kind'] | undefined {
  switch (type) {
    case 'EC2 Spot Instance Interruption Warning':
      return 'spot-interruption';
    case 'EC2 Instance Rebalance Recommendation':
      return 'rebalance-recommendation';
    case 'EC2 Instance-terminate Lifecycle Action':
      return 'terminating';
    case 'EC2 Instance State-change Notification':
      return KIND_BY_INSTANCE_STATE.get(detail.state);
    case 'AWS Health Event':
      return detail.eventTypeCategory === 'scheduledChange' && detail.statusCode !== 'closed'
        ? 'scheduled-change'
        : undefined;
    default:
      return undefined;
  }
}

/** Extracts an event's instance ids. AWS Health gives ids or ARNs, and also lists hosts and volumes. */
function instancesOf({ detail }: Event): string[] {
  const affected = (detail.affectedEntities ?? []).filter(({ status }) => status !== 'RESOLVED');
  const names = [detail['instance-id'], detail.EC2InstanceId, ...affected.map(({ entityValue }) => entityValue)];
  return names
    .flatMap((name = '') => /(?:^|\/)(i-[0-9a-z]{1,17})$/.exec(name)?.[1] ?? [])
    .slice(0, SCALER.announcements);
}
