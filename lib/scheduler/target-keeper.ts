import { RetryError } from '../errors.ts';
import { canonicalJson } from '../hash.ts';
import type { Definition } from '../model/definition.ts';
import type { OwnedGroup, ServiceTargets, Target } from '../model/targets.ts';
import { sideBySide } from '../side-by-side.ts';
import type { EpochMs } from '../time.ts';
import type { Evaluation, SchedulerContext } from './ports.ts';
import type { RoundReader, RoundReading } from './read-round.ts';
import type { RecordKeeper } from './record-keeper.ts';
import type { Progress } from './state/progress.ts';
import { findProblemInGroup } from './targets/admission.ts';
import { checkPauseMs, hasPendingRegistrationChange } from './targets/compare.ts';
import { checkGroup, type GroupCheck } from './targets/group-calls.ts';
import { keyOfTarget, type SlotReading, targetsOf, withServingTasks } from './targets/ownership.ts';

/** Reconciles a service's load balancer targets during one evaluation. Without target groups it makes no request. */
export class TargetKeeper {
  readonly #evaluation: Evaluation;
  readonly #context: SchedulerContext;
  readonly #definition: Definition;
  readonly #reader: RoundReader;
  /** The slots whose tasks may have changed. */
  readonly #slots: Set<string>;
  #isRead = false;
  #stored: ServiceTargets | undefined;

  constructor(evaluation: Evaluation, context: SchedulerContext, definition: Definition, reader: RoundReader) {
    this.#evaluation = evaluation;
    this.#context = context;
    this.#definition = definition;
    this.#reader = reader;
    this.#slots = new Set(evaluation.slots);
  }

  /** The current time, but at least the due time of the timer message, in case this clock is behind. */
  readonly #now = (): number => Math.max(this.#context.clock(), this.#evaluation.due ?? 0);

  /** Remembers a round's slots for the later target sync, and returns the service's stored targets. */
  async readForRound({ slots, templates }: RoundReading, progress: Progress): Promise<readonly OwnedGroup[]> {
    for (const { name, tasks } of slots) {
      this.#slots.add(name);
      const hasGroups = tasks.some((task) => task.state === 'running' && templates.get(task.template)?.targetGroups);
      if (hasGroups) progress.hasTargets = true;
    }
    return progress.hasTargets ? this.#read() : [];
  }

  /** Registers and deregisters targets so that they match the service's serving tasks. */
  async sync(record: RecordKeeper): Promise<void> {
    if (!record.progress.hasTargets) return;
    const before = await this.#read();
    const groups = withServingTasks(before, await this.#readChangedSlots(before));
    // Save `hasTargets` first, because later evaluations read the targets item only if it is set.
    if (groups.length > 0 && !this.#stored) await record.save();
    const checkAt = this.#stored?.checkAt ?? 0;
    // Store the targets before registering them, so that a crash cannot leave an untracked target behind.
    await this.#write(groups, checkAt);
    if (groups.length > 0 && (this.#now() >= checkAt || hasPendingRegistrationChange(groups)))
      await this.#check(groups, checkAt);
    if (!this.#stored) record.progress.hasTargets = undefined;
  }

  async #read(): Promise<readonly OwnedGroup[]> {
    if (!this.#isRead) this.#stored = await this.#context.store.readTargets(this.#definition);
    this.#isRead = true;
    return this.#stored?.groups ?? [];
  }

  /** The slots are read again, because the plans of this evaluation have stopped tasks since. */
  async #readChangedSlots(groups: readonly OwnedGroup[]): Promise<SlotReading> {
    const owned = groups.flatMap(({ targets }) => targets.map(({ slot }) => slot));
    if (this.#definition.removed) return { slots: new Set(owned), serving: [], replaced: [] };
    return this.#reader.servingIn(new Set([...this.#slots, ...(this.#evaluation.all ? owned : [])]));
  }

  /** Syncs the target groups and stores the result. Follow-up messages are sent first, so that a crash loses none. */
  async #check(groups: readonly OwnedGroup[], timerAt: number): Promise<void> {
    const { store, targetGroups: api, log } = this.#context;
    const { pool, serviceId } = this.#definition;
    const check: GroupCheck = {
      api,
      now: this.#now,
      readOthers: (arn) => this.#readOthers(arn),
      readServing: (arn, targets) => this.#readServing(arn, targets),
    };
    const checked = await sideBySide(groups.map((group) => checkGroup(check, group)));
    for (const [at, { arn, problem }] of checked.entries()) {
      if (problem && problem.kind !== groups[at]?.problem?.kind) {
        log('a target group cannot be used', { pool, serviceId, arn, ...problem });
      }
    }
    const slots = slotsWithChangedHealth(groups, checked);
    if (slots.length > 0) await store.send({ pool, serviceId, slots });
    const left = checked.filter(({ targets }) => targets.length > 0);
    const now = this.#now();
    const pauseMs = checkPauseMs(left);
    const due = Math.ceil(now + pauseMs) as EpochMs;
    const needsTimer = left.length > 0 && (timerAt <= now || timerAt > due);
    if (needsTimer) await store.send({ pool, serviceId, due }, pauseMs / 1000);
    await this.#write(left, needsTimer ? due : timerAt);
  }

  async #readOthers(arn: string): Promise<Target[]> {
    const { pool, serviceId } = this.#definition;
    const others = (await this.#context.store.readPoolTargets(pool)).filter((one) => one.serviceId !== serviceId);
    return others.flatMap(({ groups }) => groups.find((group) => group.arn === arn)?.targets ?? []);
  }

  async #readServing(arn: string, targets: readonly Target[]): Promise<Target[]> {
    const { serving } = await this.#reader.servingIn(new Set(targets.map(({ slot }) => slot)));
    const wanted = targetsOf(serving);
    return targets.filter((target) => wanted.has(keyOfTarget(arn, target)));
  }

  /** Throws RetryError if another evaluation has written the targets meanwhile. */
  async #write(groups: readonly OwnedGroup[], checkAt: number): Promise<void> {
    const { store, clock } = this.#context;
    const { serviceId } = this.#definition;
    const stored = this.#stored;
    if (canonicalJson([groups, checkAt]) === canonicalJson([stored?.groups ?? [], stored?.checkAt ?? 0])) return;
    // Versions begin with the time, so that an item that is made again repeats none.
    const version = (stored?.version ?? clock()) + 1;
    const next = groups.length > 0 ? { serviceId, version, checkAt, groups: [...groups] } : undefined;
    if (!(await store.writeTargets(this.#definition, next, stored?.version))) {
      throw new RetryError(`another evaluation of service ${serviceId} has written its targets`);
    }
    this.#stored = next;
  }
}

/** Returns the slots whose target health has changed between `before` and `after`. */
function slotsWithChangedHealth(before: readonly OwnedGroup[], after: readonly OwnedGroup[]): string[] {
  const healthKeys = (groups: readonly OwnedGroup[]): [string, string][] =>
    groups.flatMap((group) =>
      group.targets
        .filter(({ isLeaving }) => !isLeaving)
        .map((one): [string, string] => {
          const targetProblem = findProblemInGroup([{ ...group, targets: [one] }], group.arn, one.taskId);
          return [`${keyOfTarget(group.arn, one)} ${targetProblem?.kind}`, one.slot];
        }),
    );
  const known = new Map(healthKeys(before));
  return [...new Set(healthKeys(after).flatMap(([healthKey, slot]) => (known.has(healthKey) ? [] : slot)))];
}
