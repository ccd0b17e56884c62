import type { EpochMs } from '../../time.ts';

/** The names that Terraform generates for node groups. Such a group gets a new name each time that it is replaced. */

/** The suffix of `name_prefix`. Newer AWS providers make it random, so it says nothing about a group's age. */
const SUFFIX = /^-[0-9a-f]{26}$/;

/** True if `name` is `written` with Terraform's suffix. */
export function isGeneratedFrom(written: string, name: string): boolean {
  return name.startsWith(written) && SUFFIX.test(name.slice(written.length));
}

/** The name to write in `config`, so that the object follows the group when Terraform replaces it. */
export function withoutSuffix(name: string): string {
  const prefix = name.slice(0, name.lastIndexOf('-'));
  return isGeneratedFrom(prefix, name) ? prefix : name;
}

export interface ListedNodegroup {
  readonly name: string;
  /** The `CreatedTime` of its Auto Scaling group. */
  readonly createdAt: EpochMs;
  readonly isDeleting: boolean;
}

/** The node group that a name in `config` means. */
export interface NodegroupMatch {
  readonly written: string;
  /** The name in EKS. It is `written` if no group matches. */
  readonly name: string;
  /** The other groups that match too, apart from those that EKS is deleting. */
  readonly others: readonly string[];
}

/**
 * Finds the group with the exact name, or else the oldest with a generated name that EKS is not deleting. The newest
 * would be wrong: its creation may have failed, and Terraform then keeps the old one.
 */
export function matchNodegroup(written: string, groups: readonly ListedNodegroup[]): NodegroupMatch {
  const generated = groups.filter(({ name }) => isGeneratedFrom(written, name));
  const exact = groups.some(({ name }) => name === written) ? [written] : [];
  const [staying, ...others] = [...exact, ...oldestFirst(generated.filter(({ isDeleting }) => !isDeleting))];
  return { written, name: staying ?? oldestFirst(generated)[0] ?? written, others };
}

/** The name breaks a tie, so that every tick chooses the same group. */
function oldestFirst(groups: readonly ListedNodegroup[]): string[] {
  const sorted = groups.toSorted((a, b) => a.createdAt - b.createdAt || (a.name < b.name ? -1 : 1));
  return [...new Set(sorted.map(({ name }) => name))];
}
