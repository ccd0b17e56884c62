import { askedSizes } from '../../../lib/node-scaler/gameservernode/asked-sizes.ts';
import { isShared } from '../../../lib/node-scaler/gameservernode/shared-spec.ts';
import type { GameServerNodeSpec } from '../../../lib/node-scaler/gameservernode/spec.ts';
import type { Problem } from '../../../lib/schema.ts';
import type { EpochMs } from '../../../lib/time.ts';

/** The sizes of a group of `addNodegroup`. Pure. */

export interface GroupSizes {
  readonly minSize: number;
  readonly maxSize: number;
  /** The size to which a new group is raised. */
  readonly desiredSize: number;
}

export type GivenSizes = { readonly [Field in keyof GroupSizes]?: number | undefined };

/** Past overrides count too, so that the same app gives the same template on every day. */
const ALWAYS = 0 as EpochMs;

/** The narrowest limits that allow all that `spec` asks for, unless `given` has others. */
export function sizesFor(spec: GameServerNodeSpec, given: GivenSizes): GroupSizes {
  // So do suspended schedules, so that an override can still wake the group.
  const schedules = spec.schedules.map((one) => ({ ...one, suspend: false }));
  const asked = askedSizes({ ...spec, schedules }, ALWAYS);
  const lowest = Math.min(...asked.filter(({ onlyRaises }) => !onlyRaises).map(({ size }) => size));
  const highest = Math.max(...asked.map(({ size }) => size)) + replacementsOf(spec);
  // EKS takes no maximum of 0.
  const maxSize = given.maxSize ?? Math.max(1, highest, given.minSize ?? 0, given.desiredSize ?? 0);
  const minSize = given.minSize ?? Math.min(lowest, maxSize);
  return { minSize, maxSize, desiredSize: Math.max(minSize, given.desiredSize ?? 0) };
}

/** The node scaler orders a replacement before it drains the old node, which needs room below the maximum. */
function replacementsOf({ rotate, replaceNotReady, config }: GameServerNodeSpec): number {
  return rotate?.maxAtOnce ?? (replaceNotReady || config.replaceIneligible === 'true' ? 1 : 0);
}

export function* givenSizeProblems(spec: GameServerNodeSpec, given: GivenSizes): Generator<Problem> {
  for (const [field, size] of Object.entries(given)) {
    const least = field === 'maxSize' ? 1 : 0;
    if (size === undefined || (Number.isSafeInteger(size) && size >= least)) continue;
    yield { path: `nodegroup.${field}`, message: `expected a whole number of ${least} or more that is not a token` };
  }
  for (const field of ['minSize', 'desiredSize'] as const) {
    if ((given[field] ?? 0) <= (given.maxSize ?? Number.POSITIVE_INFINITY)) continue;
    yield {
      path: `nodegroup.${field}`,
      message: `it is above the maxSize of ${given.maxSize}: lower it, or remove it`,
    };
  }
  if (isShared(spec) && given.maxSize === undefined) {
    yield { path: 'nodegroup.maxSize', message: 'Cluster Autoscaler grows the group up to this size: set it' };
  }
  if (spec.buffer !== undefined && spec.buffer.maxReplicas === undefined) {
    yield { path: 'buffer.maxReplicas', message: "the group's maximum follows from it: set it, or nodegroup.maxSize" };
  }
}
