import { chunksOf } from '../../chunks.ts';
import { CallError } from '../../errors.ts';
import type { OwnedGroup, Target } from '../../model/targets.ts';
import { clip } from '../../schema.ts';
import { NOT_ALLOWED } from './admission.ts';
import { isAllowed } from './allowed.ts';
import { compareGroup, idOf } from './compare.ts';
import type { SeenGroup, TargetGroups } from './ports.ts';

const TARGETS_PER_CALL = 100;
/** The time in which calls may begin, so that a slow load balancer does not hold up the service's next evaluation. */
const CALL_BUDGET_MS = 2_000;
const REASON_LENGTH = 160;

/** What the comparison of a group needs from the evaluation. */
export interface GroupCheck {
  readonly api: TargetGroups | undefined;
  readonly now: () => number;
  /** The targets that other services own in a group. */
  readonly readOthers: (arn: string) => Promise<Target[]>;
  /** Those of the targets whose tasks still serve, by a consistent read. */
  readonly readServing: (arn: string, targets: readonly Target[]) => Promise<Target[]>;
}

type Problem = NonNullable<OwnedGroup['problem']>;

/**
 * Syncs one target group with the service's targets, and returns their new state. A failed call is returned as
 * `problem`.
 */
export async function checkGroup(check: GroupCheck, { arn, targets }: OwnedGroup): Promise<OwnedGroup> {
  const { api } = check;
  // For an unusable target group, drop leaving targets, and reset the others so that they are registered once it works.
  const unusable = (kind: Problem['kind'], message: string): OwnedGroup => ({
    arn,
    problem: { kind, message },
    targets: targets
      .filter(({ isLeaving }) => !isLeaving)
      .map((target) => ({ ...target, state: 'unregistered', reason: undefined, calledAt: undefined })),
  });
  if (!(api && (await isAllowed(api, arn)))) return unusable('not-allowed', NOT_ALLOWED);
  const run = new TargetGroupSync(check, api, arn, targets);
  try {
    const seen = await api.describe(arn);
    if (!seen) return unusable('missing', 'that group does not exist; correct its ARN in the file');
    if (seen.type !== 'instance' && seen.type !== 'ip') {
      return unusable('unsupported', `that group has the target type ${seen.type}; use one of type instance or ip`);
    }
    await run.sync(seen);
    return { arn, targets: run.targets };
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    const message = `a call to Elastic Load Balancing failed with ${error.code} (${clip(error.message, 300)})`;
    return { arn, problem: { kind: 'failed', message }, targets: run.targets };
  }
}

/** Makes the register and deregister calls for one target group. `targets` reflects the calls that have returned. */
class TargetGroupSync {
  readonly #check: GroupCheck;
  readonly #api: TargetGroups;
  readonly #arn: string;
  readonly #called = new Map<Target, Target>();
  #compared: readonly Target[];
  #until: number | undefined;

  constructor(check: GroupCheck, api: TargetGroups, arn: string, owned: readonly Target[]) {
    this.#check = check;
    this.#api = api;
    this.#arn = arn;
    this.#compared = owned;
  }

  get targets(): Target[] {
    return this.#compared.map((target) => this.#called.get(target) ?? target);
  }

  async sync(seen: SeenGroup): Promise<void> {
    const { now, readOthers, readServing } = this.#check;
    const owned = this.#compared;
    let comparison = compareGroup(owned, seen, [], now());
    if (comparison.deregister.length > 0) comparison = compareGroup(owned, seen, await readOthers(this.#arn), now());
    this.#compared = comparison.targets;
    await this.#callAll('deregister', seen.type, comparison.deregister);
    // Register only tasks that still serve. If one is stopped after this read, its agent sees the stored target and
    // waits.
    await this.#callAll('register', seen.type, await readServing(this.#arn, comparison.register));
  }

  /** Calls the API in batches, least recently tried first, so that targets that always fail cannot use up the time. */
  async #callAll(call: 'register' | 'deregister', type: string, targets: readonly Target[]): Promise<void> {
    const ordered = targets.toSorted((a, b) => (a.calledAt ?? 0) - (b.calledAt ?? 0));
    for (const some of chunksOf(ordered, TARGETS_PER_CALL)) await this.#call(call, type, some);
  }

  /**
   * Makes one API call. One bad target, such as a terminated instance, fails it all, so it is then retried in halves.
   */
  async #call(call: 'register' | 'deregister', type: string, targets: readonly Target[]): Promise<void> {
    const { now } = this.#check;
    this.#until ??= now() + CALL_BUDGET_MS;
    if (now() >= this.#until) return;
    let outcome: Pick<Target, 'state' | 'reason'> = { state: call === 'register' ? 'initial' : 'draining' };
    try {
      const ids = targets.map((target) => idOf(type, target));
      await this.#api[call](this.#arn, ids);
    } catch (error) {
      if (!(error instanceof CallError && error.kind === 'rejected')) throw error;
      if (targets.length > 1) {
        for (const half of chunksOf(targets, Math.ceil(targets.length / 2))) await this.#call(call, type, half);
        return;
      }
      outcome = { state: 'refused', reason: clip(error.message, REASON_LENGTH) };
    }
    for (const target of targets)
      this.#called.set(target, { ...target, reason: undefined, ...outcome, calledAt: now() });
  }
}
