import type { NodegroupScalingConfig } from '@aws-sdk/client-eks';

/** What a deployment sends to EKS so that a node group has its limits and loses no machine. Pure. */

export interface WantedSizes {
  readonly min: number;
  readonly max: number;
  /** The size to which the group is raised, as far as `max` allows. */
  readonly start: number;
}

export interface PresentSizes {
  /** The sizes that EKS reports. `desiredSize` lags behind the node scaler's changes to the Auto Scaling group. */
  readonly recorded: NodegroupScalingConfig;
  /** The desired capacity of the Auto Scaling group. */
  readonly size: number;
}

/** Returns the scaling config to send to EKS, or undefined if nothing needs to change. */
export function scalingConfigFor(
  { min, max, start }: WantedSizes,
  { recorded, size }: PresentSizes,
): NodegroupScalingConfig | undefined {
  const desiredSize = Math.max(size, min, Math.min(start, max));
  // EKS refuses a maximum below the size. The node scaler drains the machines that the schedule no longer asks for.
  const limits = { minSize: min, maxSize: Math.max(max, desiredSize) };
  const raises = desiredSize > size;
  if (!raises && limits.minSize === recorded.minSize && limits.maxSize === recorded.maxSize) return undefined;
  // Also correct a stale `desiredSize`, because EKS validates the limits against it and might apply it.
  return raises || recorded.desiredSize !== size ? { ...limits, desiredSize } : limits;
}
