import {
  accepts,
  type Container,
  couldGoAnywhere,
  type Decision,
  type Facts,
  hasFailed,
  isExpected,
  type Machine,
  type Service,
  type Watcher,
} from '../facts.ts';
import { START_SECONDS } from '../pool.ts';

/** The least seconds before the first restart, the second in a row, and so on. The defaults are about twice as long. */
const LEAST_DELAYS = [1, 5, 10, 20, 40, 80];

/** Promise 5: nothing storms or starves. */
export class NoStorms implements Watcher {
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  *starting(container: Container): Iterable<string> {
    const failures = failuresBefore(container);
    // A start-first move may have placed it while its predecessor still ran.
    if (failures === 0 || (container.previous?.endedAt ?? 0) > container.placedAt) return;
    const delay = this.#facts.time - START_SECONDS - (container.previous?.endedAt ?? 0);
    if (delay < (LEAST_DELAYS[Math.min(failures, LEAST_DELAYS.length) - 1] ?? 0)) {
      yield `${container.slot} is tried again after ${delay} s, though it has failed ${failures} times in a row`;
    }
  }

  *decided({ placed, freeBefore }: Decision): Iterable<string> {
    for (const { machine, slot } of placed.filter((container) => couldGoAnywhere(this.#facts, container))) {
      for (const service of this.#facts.services.values()) {
        const { cpu, name } = service.sketch;
        const isTaken = (freeBefore.get(machine) ?? 0) >= cpu && this.#facts.roomOn(machine) < cpu;
        if (isTaken && this.#waitsFor(service, machine))
          yield `${slot} takes the room on ${machine.name} that ${name} needs`;
      }
    }
  }

  /** True if Berth must know that the service lacks a task which only this machine can run. */
  #waitsFor(service: Service, machine: Machine): boolean {
    const { mode, replicas, name, movable } = service.sketch;
    if (service.isRemoved || !this.#facts.isKnown(service.changedAt) || !accepts(machine, service)) return false;
    const isPinned = replicas === 1 && !movable && this.#facts.homeOf(`${name}#1`, service.release.volume) === machine;
    if (mode !== 'global' && !isPinned) return false;
    const own = service.containers.filter((container) => isPinned || container.machine === machine);
    return own.every((one) => !isExpected(one) && this.#facts.isKnown(one.dismissedAt ?? one.lostAt ?? 0));
  }
}

/**
 * The slot's failures in a row. A change of the service ends the row. So does a task that was stopped while it waited, and
 * a start-first move that was called off for lack of room.
 */
function failuresBefore(container: Container): number {
  const { release, service } = container;
  const isStartFirst = service.sketch.update?.order === 'start-first';
  const beforeOf = ({ previous, placedAt }: Container) => {
    const mayHaveLackedRoom = (previous?.dismissedAt ?? placedAt) < placedAt || previous?.machine.hasDrained;
    return isStartFirst && mayHaveLackedRoom ? undefined : previous;
  };
  let failures = 0;
  const counts = (one: Container) => hasFailed(one) && one.release === release && one.placedAt > service.changedAt;
  for (let one = beforeOf(container); one && counts(one); one = beforeOf(one)) failures++;
  return failures;
}
