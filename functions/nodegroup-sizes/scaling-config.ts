import type { NodegroupScalingConfig } from '@aws-sdk/client-eks';

/** What a deployment sends to EKS so that a node group has its limits and loses no machine. Pure. */

export interface WantedSizes {
  readonly min: number;
  readonly max: number;
  /** The size to which the group is raised, as far as `max` allows. */
  readonly start: number;
}

export interface PresentSizes {
  /** As EKS reports them. Its `desiredSize` lags behind the changes that the node scaler makes in Auto Scaling. */
  readonly recorded: NodegroupScalingConfig;
  /** The desired capacity of the Auto Scaling group. */
  readonly size: number;
}

/** Undefined if the group already has what is wanted. */
export function scalingConfigFor(
  { min, max, start }: WantedSizes,
  { recorded, size }: PresentSizes,
): NodegroupScalingConfig | undefined {
  const desiredSize = Math.max(size, min, Math.min(start, max));
  // EKS refuses a maximum below the size. The node scaler drains the machines that the schedule no longer asks for.
  const limits = { minSize: min, maxSize: Math.max(max, desiredSize) };
  const raises = desiredSize > size;
  if (!raises && limits.minSize === recorded.minSize && limits.maxSize === recorded.maxSize) return undefined;
  // EKS checks the limits against its own record of the size, and might apply that record, so an old one is corrected.
  return raises || recorded.desiredSize !== size ? { ...limits, desiredSize } : limits;
}
