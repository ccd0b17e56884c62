import * as z from 'zod/mini';
import { nodeId, serviceId } from '../ids.ts';
import type { TargetStatus } from './service-status.ts';
import type { Template } from './template.ts';

/** The targets that Berth owns in the target groups of load balancers. It never changes any others. */

export const TARGET_GROUP_ARN =
  /^arn:aws[a-z-]{0,12}:elasticloadbalancing:[a-z\d-]{1,24}:\d{12}:targetgroup\/[A-Za-z\d-]{1,32}\/[\da-f]{1,32}$/;

export const TARGET_GROUP_EXPECTED =
  'the ARN of a target group, such as arn:aws:elasticloadbalancing:REGION:ACCOUNT:targetgroup/NAME/ID';

/** The most targets of one service, in all its groups. It keeps their item below the size that DynamoDB allows. */
export const MAX_TARGETS = 500;

const targetSchema = z.object({
  /** The name of the task's slot. */
  slot: z.string(),
  taskId: z.string(),
  nodeId,
  address: z.string(),
  port: z.int(),
  /** When the task started running. If two tasks have the same address and port, the later one owns the target. */
  runningAt: z.number(),
  /** True once the task does not serve any more. The entry stays until the target has drained. */
  isLeaving: z.optional(z.boolean()),
  /** True if its task is being replaced and the service had no other target. It is not drained, but stays until the task ends. */
  isLast: z.optional(z.boolean()),
  /** When the target was last registered, or deregistered if it is leaving. A refused call counts too. */
  calledAt: z.optional(z.number()),
  /** The state that the group reports, or `unregistered` until it is registered, or `refused` if that has failed. */
  state: z.string(),
  /** The group's own explanation of the state. */
  reason: z.optional(z.string()),
  /** True if the target is `unused` or `unavailable`, although its group has a load balancer and a health check. */
  isLeftOut: z.optional(z.boolean()),
});
export type Target = z.output<typeof targetSchema>;

const groupSchema = z.object({
  arn: z.string(),
  /** Why the target group cannot be used. Only the kind `failed` is expected to clear without an operator. */
  problem: z.optional(
    z.object({ kind: z.enum(['not-allowed', 'missing', 'unsupported', 'failed']), message: z.string() }),
  ),
  targets: z.array(targetSchema),
});
export type OwnedGroup = z.output<typeof groupSchema>;

/** A target is stored before it is registered, and until it has drained. A service without targets has no item. */
export const serviceTargetsSchema = z.object({
  serviceId,
  version: z.int(),
  /** When the target groups are next checked. If it is in the future, a timer message has been sent for it. */
  checkAt: z.number(),
  groups: z.array(groupSchema),
});
export type ServiceTargets = z.output<typeof serviceTargetsSchema>;

export function targetStatusesOf(groups: readonly OwnedGroup[]): TargetStatus[] {
  return groups.flatMap(({ arn, problem, targets }) =>
    targets.map(({ slot, taskId, nodeId, address, port, state, reason: own, isLast }) => {
      const reason = problem?.message ?? own;
      const optional = { ...(reason && { reason }), ...(isLast && { isLast }) };
      return { targetGroup: arn, slot, taskId, nodeId, address, port, state, ...optional };
    }),
  );
}

/** The port that a target group leads to: that of TCP, if the container's port is published for several protocols. */
export function portForGroup<Port extends Pick<Template['ports'][number], 'target' | 'protocol'>>(
  ports: readonly Port[],
  group: { readonly port: number },
): Port | undefined {
  const matching = ports.filter(({ target }) => target === group.port);
  return matching.find(({ protocol }) => protocol === 'tcp') ?? matching[0];
}

/** The name of a target group, for messages. */
export function nameOfGroup(arn: string): string {
  return arn.split('/')[1] ?? arn;
}
