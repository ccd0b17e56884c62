/** The rules by which a node rejects its part of a plan. docs/workers.md explains each. */
export const NODE_REJECTION_CODES = [
  'node-not-found',
  'node-down',
  'node-disconnected',
  'node-not-ready',
  'task-conflict',
  'node-ineligible',
  'service-removed',
  'slot-taken',
  'cores',
  'max-tasks',
  'port-collision',
  'device-unavailable',
  'device-oversubscribed',
  'volume-conflict',
] as const;

/** The reasons why a whole plan is rejected. */
export const PLAN_REJECTION_CODES = ['stale-evaluation', 'abandoned'] as const;

/**
 * A rejection code that names an exhausted resource. The type is branded, so that a misspelled code does not compile.
 */
export type ResourceCode = string & { readonly __brand: 'ResourceCode' };

export type RejectionCode =
  | (typeof NODE_REJECTION_CODES)[number]
  | (typeof PLAN_REJECTION_CODES)[number]
  | ResourceCode;
