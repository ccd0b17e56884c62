import {
  type Container,
  type Decision,
  type Facts,
  hasFailed,
  isKnownDown,
  keptSlots,
  type Release,
  type Service,
  serves,
  slotsOf,
  type Watcher,
} from '../facts.ts';

/** Seconds for which a service must be at rest and healthy until its moves are over, and its release has stayed up. */
const PROVEN_SECONDS = 600;

interface Memory {
  readonly moved: Set<string>;
  /** When Berth last placed or stopped one of its tasks. */
  busyAt: number;
  /** The latest release that all replicas have run for long enough. */
  proven?: Release;
}

/** Promise 1: Berth's own actions never take a service down. */
export class Availability implements Watcher {
  readonly #facts: Facts;
  readonly #memories = new Map<Service, Memory>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  *decided({ placed, dismissed }: Decision): Iterable<string> {
    const service = (placed[0] ?? dismissed[0])?.service;
    if (!service || service.isRemoved || service.sketch.mode === 'replicated-job') return;
    const memory = this.#memories.get(service) ?? { moved: new Set<string>(), busyAt: 0 };
    this.#memories.set(service, memory);
    this.#noteRest(service, memory);
    memory.busyAt = this.#facts.time;

    const kept = keptSlots(service);
    for (const slot of memory.moved) if (!kept.has(slot)) memory.moved.delete(slot);
    forgetLapsed(service, memory);
    const stopped = dismissed.filter((container) => serves(container) && !hasOlderTwin(container));
    const moving = stopped.filter(({ slot }) => kept.has(slot));
    yield* this.#checkBudget(service, memory, moving);
    yield* this.#checkScaleDown(service, kept, stopped);
    for (const container of placed) yield* checkRollback(container, memory);
    const updated = placed.filter(
      ({ previous, release }) => previous && previous.release !== release && isReplaced(previous),
    );
    for (const { slot } of [...moving, ...updated]) memory.moved.add(slot);
  }

  settled(): Iterable<string> {
    for (const [service, memory] of this.#memories) forgetLapsed(service, memory);
    return [];
  }

  /** Whatever disturbs a service makes Berth place a task, except a silent machine, which only makes this more lenient. */
  #noteRest(service: Service, memory: Memory): void {
    const { time } = this.#facts;
    if (time - memory.busyAt < PROVEN_SECONDS) return;
    const present = service.containers.filter(({ dismissedAt = time }) => dismissedAt === time);
    const earlier = present.filter(({ placedAt }) => placedAt < time);
    const lasted = ({ startedAt = time, lostAt = time }: Container) => lostAt - Math.max(startedAt, memory.busyAt);
    if (earlier.every((container) => lasted(container) >= PROVEN_SECONDS - 2)) memory.moved.clear();
    const release = earlier[0]?.release;
    const isProof = (container: Container) => container.release === release && lasted(container) > PROVEN_SECONDS + 30;
    if (release && earlier.every(isProof)) memory.proven = release;
  }

  *#checkBudget(service: Service, { moved }: Memory, moving: readonly Container[]): Iterable<string> {
    const parallelism = service.sketch.update?.parallelism ?? 1;
    const isEmpty = (slot: string) =>
      !service.containers.some((one) => one.slot === slot && serves(one) && one.dismissedAt === undefined);
    const down = [
      ...[...moved].filter((slot) => isKnownDown(this.#facts, service, slot)),
      ...[...slotsOf(moving)].filter(isEmpty),
    ];
    for (const { slot } of moving.filter(isHealthy)) {
      const others = [...new Set(down)].filter((other) => other !== slot);
      if (others.length >= parallelism)
        yield `the healthy ${slot} is stopped while ${others}, moved before, does not run`;
    }
  }

  *#checkScaleDown(service: Service, kept: ReadonlySet<string>, stopped: readonly Container[]): Iterable<string> {
    const givenUp = stopped.find(
      (one) => !kept.has(one.slot) && isHealthy(one) && this.#facts.isKnown(one.startedAt ?? 0),
    );
    if (!givenUp) return;
    const { mode, replicas, avoids, volume } = service.sketch;
    // Slots with data go by their numbers, which the promise about data checks.
    if (volume !== undefined) return;
    const left = [...kept].filter((slot) => !isKnownDown(this.#facts, service, slot)).length;
    const isAsked =
      mode === 'global' ? givenUp.machine.isDraining || avoids === givenUp.machine.name : left >= replicas;
    if (!isAsked) yield `the healthy ${givenUp.slot} is given up, which leaves ${left} running`;
  }
}

function isHealthy({ release, isDoomed }: Container): boolean {
  return release.quality === 'good' && !isDoomed;
}

/** True for the new task of a start-first move that is called off. */
function hasOlderTwin(container: Container): boolean {
  const { containers } = container.service;
  const older = containers.slice(0, containers.indexOf(container));
  return older.some((other) => other.slot === container.slot && serves(other) && other.dismissedAt === undefined);
}

/** False for the last task of a slot that was given up before. */
function isReplaced({ dismissedAt, service }: Container): boolean {
  return dismissedAt === undefined || dismissedAt === service.containers.at(-1)?.placedAt;
}

function* checkRollback(
  { service, slot, release, previous, placedAt }: Container,
  { proven }: Memory,
): Iterable<string> {
  // After a start-first move was called off, `previous` is its new task, and the slot still has its own release.
  const isRestart = service.containers.some(
    (one) => one.slot === slot && one.release === release && one.dismissedAt === placedAt,
  );
  const goesBack = !isRestart && previous && release !== service.release && release.number < previous.release.number;
  if (!goesBack || !proven || proven === service.release || service.sketch.update?.failureAction !== 'rollback') return;
  if (release.number < proven.number)
    yield `${slot} goes back to r${release.number}, though r${proven.number} has stayed up`;
  const replacedAt = service.release.appliedAt;
  const crash = service.containers.find(
    (one) => one.release === release && hasFailed(one) && !one.isDoomed && isWithin(replacedAt - (one.endedAt ?? 0)),
  );
  // A release seems to have recovered if its next task was on a machine that Berth did not yet know to be gone.
  const seemedWell = service.containers.some(
    (one) =>
      one.release === release &&
      one.end === 'interrupted' &&
      (one.endedAt ?? 0) < replacedAt &&
      (one.lostAt ?? replacedAt) >= replacedAt,
  );
  if (crash && !seemedWell)
    yield `${slot} goes back to r${release.number}, which failed at ${crash.endedAt} s, and not to r${proven.number}`;
}

function isWithin(secondsBefore: number): boolean {
  return secondsBefore > 10 && secondsBefore < PROVEN_SECONDS;
}

/** A global service has no replica on a machine that is down. */
function forgetLapsed({ sketch, containers }: Service, { moved }: Memory): void {
  if (sketch.mode !== 'global') return;
  for (const { slot, machine } of containers) if (machine.known === 'down') moved.delete(slot);
}
