import { type Container, type Decision, type Facts, keptSlots, type Watcher } from '../facts.ts';

/** Promise 2: a task never starts without its data. */
export class Data implements Watcher {
  readonly #facts: Facts;
  /** For each service's name, its slots that have data. It outlives a removal, as the data does. */
  readonly #filled = new Map<string, Set<string>>();
  /** Volumes that a service was free to spread over several machines. */
  readonly #spreadable = new Set<string>();

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  *decided({ placed, dismissed }: Decision): Iterable<string> {
    for (const { volume, service } of placed) {
      if (volume !== undefined && (service.sketch.replicas > 1 || service.sketch.movable)) this.#spreadable.add(volume);
    }
    for (const { service, slot, startedAt, machine } of dismissed) {
      // A slot whose machine is down can be left without a task. It waits for that machine all the same.
      if (machine.known === 'down') continue;
      const { replicas } = service.sketch;
      const hasData = startedAt !== undefined && service.containers.every(({ volume }) => volume !== undefined);
      if (hasData && !service.isRemoved && Number(slot.split('#')[1]) <= replicas && !keptSlots(service).has(slot))
        yield `${slot} is given up with its data, though the service keeps ${replicas} replicas`;
    }
  }

  *starting(container: Container): Iterable<string> {
    const { volume, service, slot, startedAt } = container;
    if (volume === undefined || startedAt === undefined || service.sketch.movable) return;
    const filled = this.#filled.get(service.sketch.name) ?? new Set<string>();
    const missed = this.#dataElsewhere(container, volume, filled);
    if (missed) yield `${slot} starts on ${container.machine.name}, but ${missed}`;
    this.#filled.set(service.sketch.name, filled.add(slot));
  }

  #dataElsewhere(container: Container, volume: string, filled: ReadonlySet<string>): string | undefined {
    const { machine, slot, service, placedAt } = container;
    const home = this.#facts.homeOf(slot, volume);
    if (home) return home === machine ? undefined : `its data is on ${home.name}`;
    const copies = [...(this.#facts.copies.get(volume) ?? [])];
    if (copies.some(([holder]) => holder === machine)) return undefined;
    // A slot with a new number must not stand in for one whose data is still there.
    // One that was placed before a scale-down is no new one, and the lowest slots stay even if they have not started yet.
    const standsIn = filled.size >= service.sketch.replicas && placedAt >= service.changedAt;
    if (filled.size > 0) return standsIn ? `the data is that of ${[...filled]}` : undefined;
    const [only, second] = copies;
    if (!only || second) return undefined;
    const wasKnown = this.#facts.isKnown(only[1] + (this.#facts.time - placedAt));
    return wasKnown || !this.#spreadable.has(volume) ? `the only copy of ${volume} is on ${only[0].name}` : undefined;
  }
}
