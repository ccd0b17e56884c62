import { type Container, type Facts, hasFailed, type Service, type Watcher } from '../facts.ts';

/** A task that stops slowly holds up the next one if the order asks for that, and is otherwise in nobody's way. */
export class SlowStops implements Watcher {
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  *starting(container: Container): Iterable<string> {
    const { slot, service, startedAt } = container;
    if (startedAt === undefined || mayOverlap(service)) return;
    const other = this.#facts.alive.find((one) => one !== container && one.slot === slot);
    if (other) yield `${slot} starts while its task on ${other.machine.name} has not ended`;
  }

  *settled(): Iterable<string> {
    const facts = this.#facts;
    const hadFault = [...facts.machines.values()].some(({ brokeAt }) => brokeAt !== undefined);
    for (const service of facts.services.values()) {
      if (service.isRemoved) continue;
      const held = mayOverlap(service) && service.containers.find((one) => isHeldNeedlessly(facts, one));
      if (held) yield `${held.slot} is held back for a stopping task, though it is start-first`;
      if (hadFault || service.containers.some(({ release }) => release.quality !== 'good')) continue;
      const { summary } = facts.shownStatus(service);
      if (summary.includes('did not run within'))
        yield `the good release of ${service.sketch.name} has missed its deadline: ${summary}`;
    }
  }
}

function mayOverlap({ sketch: { mode, update } }: Service): boolean {
  return update?.order === 'start-first' && mode !== 'replicated-job';
}

/** A rollback has an order of its own, which is stop-first. A slot also waits while two of its tasks of that release hang. */
function isHeldNeedlessly(facts: Facts, { isHeldBack, dismissedAt, end, release, service, slot }: Container): boolean {
  if (!isHeldBack) return false;
  const earlier = [...new Set([...service.containers, ...facts.alive])];
  if (earlier.filter((one) => one.slot === slot && one.release === release && seemsToHang(facts, one)).length > 1)
    return false;
  const isBad = service.containers.some((one) => one.release === service.release && hasFailed(one));
  const isRollback = service.sketch.update?.failureAction === 'rollback' && (isBad || release !== service.release);
  return dismissedAt === undefined && end === undefined && !isRollback;
}

function seemsToHang(facts: Facts, { end, isSignalReported, isEndReported, goneAt = 0 }: Container): boolean {
  return end === 'crashed' && isSignalReported === true && !(isEndReported && facts.isKnown(goneAt));
}
