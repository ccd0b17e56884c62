import {
  accepts,
  type Container,
  type Facts,
  hasFailed,
  isExpected,
  type Service,
  seemsToServe,
  serves,
  slotsOf,
  type Watcher,
} from '../facts.ts';

/** Seconds within which a stopped task gets its stop signal, even if its successor's image takes longer. */
const SIGNAL_SECONDS = 300;

/** Promise 4: the status is true. */
export class TrueStatus implements Watcher {
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  *settled(): Iterable<string> {
    for (const service of this.#facts.services.values()) {
      if (service.isRemoved) continue;
      const { name, mode, replicas } = service.sketch;
      const { running, condition } = this.#facts.shownStatus(service);
      const isJob = mode === 'replicated-job';
      const hasFinished = ({ end, release }: Container) => end === 'finished' && release === service.release;
      const real = slotsOf(service.containers.filter(isJob ? hasFinished : seemsToServe)).size;
      const most = isJob ? real : slotsOf(service.containers.filter((one) => seemsToRun(one, this.#facts.time))).size;
      if (running > most) yield `${name} shows ${running} ${isJob ? 'complete' : 'running'}, and has ${most}`;
      if (condition !== 'running' && condition !== 'complete') continue;
      if (mode !== 'global' && real < replicas) yield `${name} is shown as ${condition} with ${real} of ${replicas}`;
      if (mode !== 'global' && running < replicas) yield `${name} is shown as ${condition}, and counts only ${running}`;
      const flaw = isJob ? undefined : this.#flawOf(service);
      if (flaw) yield `${name} is shown as ${condition}, though ${flaw}`;
    }
  }

  #flawOf(service: Service): string | undefined {
    const expected = service.containers.filter(isExpected);
    const unknown = expected.find(({ machine }) => machine.known === 'silent');
    if (unknown) return `${unknown.slot} is on the silent ${unknown.machine.name}`;
    const outdated = expected.find(({ release }) => release !== service.release);
    if (outdated) return `${outdated.slot} has the earlier release r${outdated.release.number}`;
    const looping = expected.filter(serves).find(isInCrashLoop);
    if (looping) return `${looping.slot} is in a crash loop`;
    if (service.sketch.mode !== 'global') return undefined;
    const lacking = [...this.#facts.machines.values()].find(
      (machine) => accepts(machine, service) && !expected.some((one) => one.machine === machine && seemsToServe(one)),
    );
    return lacking && `${lacking.name} has no running task`;
  }
}

/** A stopped task also runs while its successor waits on the same machine, until Berth can know of its stop signal. */
function seemsToRun(container: Container, time: number): boolean {
  if (seemsToServe(container)) return true;
  const { startedAt, dismissedAt = time, isSignalReported, isEndReported, machine, slot, service } = container;
  if (isSignalReported || time > dismissedAt + SIGNAL_SECONDS) return false;
  const isSuccessor = (one: Container) =>
    one.slot === slot && one.machine === machine && one.startedAt === undefined && isExpected(one);
  return (
    startedAt !== undefined && !isEndReported && machine.known !== 'silent' && service.containers.some(isSuccessor)
  );
}

/** True if its release has made the two tasks before it fail, and so will make it fail too. */
function isInCrashLoop({ previous, release, service }: Container): boolean {
  // The two tasks of a start-first move run side by side, so the second is no restart.
  const isRestart = (previous?.previous?.endedAt ?? 0) <= (previous?.placedAt ?? 0);
  return (
    isRestart &&
    [previous, previous?.previous].every(
      (one) => one?.release === release && hasFailed(one) && !one.isDoomed && (one.endedAt ?? 0) > service.changedAt,
    )
  );
}
