/** `id` is an instance id or an IP address, as the type of the group requires. */
export interface TargetId {
  readonly id: string;
  readonly port: number;
}

interface SeenTarget extends TargetId {
  readonly state: string;
  readonly reason?: string | undefined;
  /** True if the target can never become healthy, because its group has no load balancer or no health check. */
  readonly isUnchecked?: boolean | undefined;
}

export interface SeenGroup {
  /** The target type. Berth supports only `instance` and `ip`. */
  readonly type: string;
  /** All targets that are registered or draining, of any owner. */
  readonly targets: readonly SeenTarget[];
}

/**
 * Elastic Load Balancing. Every failure is a CallError. One of the kind `rejected` has changed nothing, and may be the fault
 * of a single target.
 */
export interface TargetGroups {
  /** The ARNs that the deployment allows. */
  readonly allowed: readonly string[];
  /**
   * Checks whether a target group has the tag that allows it. Set only if the deployment uses such a tag. Never throws.
   */
  isTagged?(arn: string): Promise<boolean>;
  /** Describes a target group, or returns undefined if it does not exist. The result may lag behind registrations. */
  describe(arn: string): Promise<SeenGroup | undefined>;
  register(arn: string, targets: readonly TargetId[]): Promise<void>;
  deregister(arn: string, targets: readonly TargetId[]): Promise<void>;
}
