import {
  accepts,
  type Container,
  couldGoAnywhere,
  type Decision,
  type Facts,
  isExpected,
  isKnownDown,
  keptSlots,
  type Service,
  serves,
  type Watcher,
} from '../facts.ts';

/** Seconds for which a drain may stand still although nothing is in its way. */
const DRAIN_SECONDS = 60;
/** Seconds in which a release is rolled out and back, apart from the two crashes that it takes. */
const ROLLBACK_SECONDS = 150;
/** A task that vanishes looks like one whose machine was restarted, so its update fails only at the progress deadline. */
const DEADLINE_SECONDS = 600;

/** Counts the replicas that really serve, during and after Berth's moves. */
export class Serving implements Watcher {
  readonly #facts: Facts;
  readonly #freeToLeaveSince = new Map<Container, number>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  *decided({ dismissed }: Decision): Iterable<string> {
    for (const { service, slot } of dismissed.filter(servesWell)) {
      const { mode, replicas, update = {} } = service.sketch;
      const kept = keptSlots(service);
      if (service.isRemoved || mode === 'replicated-job' || !kept.has(slot)) continue;
      const left = service.containers.filter((one) => one.dismissedAt === undefined);
      if (left.some((one) => one.slot === slot && one.startedAt !== undefined)) continue;
      // A rollback has an order of its own, which is stop-first. A drain follows it too until the rollback has finished.
      const isRollback =
        update.failureAction === 'rollback' && /rolling-back|paused/.test(this.#facts.shownStatus(service).condition);
      if (update.order === 'start-first' && !isRollback) yield `${slot} is stopped before its new task serves`;
      const others = [...kept].filter((other) => other !== slot);
      const isLast = others.every((other) => isKnownDown(this.#facts, service, other));
      const awaited = left.find((one) => one.slot !== slot && isExpected(one) && !one.machine.isDraining);
      if (isLast && awaited && (mode === 'global' || replicas > 1) && update.parallelism === undefined)
        yield `${slot} is stopped while ${awaited.slot} is on its way, so no replica serves`;
    }
  }

  *settled(): Iterable<string> {
    const { machines, services } = this.#facts;
    if ([...machines.values()].some(({ brokeAt }) => brokeAt !== undefined)) return;
    for (const service of services.values()) {
      if (service.isRemoved || service.sketch.mode !== 'replicated') continue;
      yield* this.#checkDrain(service);
      yield* this.#checkRollback(service);
    }
  }

  *#checkDrain(service: Service): Iterable<string> {
    const facts = this.#facts;
    const present = service.containers.filter(isExpected);
    const needed = service.sketch.cpu + facts.services.size - 1;
    const hasRoom = [...facts.machines.values()].some((one) => accepts(one, service) && facts.roomOn(one) >= needed);
    const isCalm = hasRoom && present.length === service.sketch.replicas && present.every(servesWell);
    for (const container of present) {
      const { machine, slot, release } = container;
      const since = this.#freeToLeaveSince.get(container) ?? facts.time;
      const isFree = isCalm && machine.isDraining && release === service.release && couldGoAnywhere(facts, container);
      if (!isFree) this.#freeToLeaveSince.delete(container);
      else if (facts.time - since <= DRAIN_SECONDS) this.#freeToLeaveSince.set(container, since);
      else yield `${slot} could have left the draining ${machine.name} since ${since} s`;
    }
  }

  /** The first bad release of a service that has served is taken back, if nothing else has got in its way. */
  *#checkRollback(service: Service): Iterable<string> {
    const { time, machines, longestStop } = this.#facts;
    const { sketch, release, containers, changedAt } = service;
    const { quality, appliedAt } = release;
    if (sketch.update?.failureAction !== 'rollback' || quality === 'good' || changedAt > appliedAt) return;
    const first = containers.find((one) => one.release === release);
    const failsAfter = typeof quality === 'number' ? 2 * quality : quality === 'vanishes' ? DEADLINE_SECONDS : 0;
    // Each replica may be stopped on the way there and back, and hang twice.
    const stops = (2 * sketch.replicas + 2) * longestStop;
    const due = (first?.placedAt ?? time) + ROLLBACK_SECONDS + failsAfter + stops;
    if (time < due || [...machines.values()].some(({ hasDrained }) => hasDrained) || sketch.avoids) return;
    const earlier = containers.filter((one) => one.release !== release);
    const hasServed = earlier.some(
      ({ startedAt = time, endedAt = time }) => Math.min(endedAt, appliedAt) - startedAt > 60,
    );
    if (!hasServed || earlier.some((one) => one.release.quality !== 'good')) return;
    const serving = containers.filter(servesWell).length;
    if (serving < sketch.replicas)
      yield `only ${serving} of ${sketch.replicas} replicas of ${sketch.name} are back from the bad r${release.number}`;
  }
}

function servesWell(container: Container): boolean {
  return serves(container) && container.release.quality === 'good' && !container.isDoomed;
}
