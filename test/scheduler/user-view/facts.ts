import type { ServiceStatus } from '../../../lib/model/service-status.ts';
import type { Fault, Quality, ServiceSketch } from './story.ts';

/** What is really so in a pool, as somebody would see it who stands beside the machines. Times are seconds. */

export interface Release {
  /** A later release has a higher number. */
  readonly number: number;
  readonly quality: Quality;
  readonly volume: string | undefined;
  readonly appliedAt: number;
}

export interface Machine {
  readonly name: string;
  fault: Fault | undefined;
  /** When its latest fault began. Undefined if it never had one. */
  brokeAt: number | undefined;
  /** What Berth has been told. */
  known: 'ready' | 'silent' | 'down';
  isDraining: boolean;
  hasDrained?: true;
}

/** A service from its `apply` to its removal. */
export interface Service {
  sketch: ServiceSketch;
  release: Release;
  /** When the user last changed it. */
  changedAt: number;
  isRemoved: boolean;
  /** Every task that it has had, the oldest first. */
  readonly containers: Container[];
}

/** `stopped`: Berth asked for it. `interrupted`: its machine or runtime went away. */
export type End = 'finished' | 'crashed' | 'rejected' | 'vanished' | 'interrupted' | 'stopped';

/** One task, from its placement on. */
export interface Container {
  readonly taskId: string;
  readonly service: Service;
  /** `web#1`, or `logs@n1`. */
  readonly slot: string;
  readonly machine: Machine;
  readonly release: Release;
  readonly volume: string | undefined;
  readonly placedAt: number;
  /** The task that the slot had before. */
  readonly previous: Container | undefined;
  /** When its agent will next do something with it. */
  dueAt?: number | undefined;
  startedAt?: number;
  /** True if its machine was broken when its agent tried to start it. */
  isDoomed?: boolean;
  /** True while it is due to start, and the scheduler does not let it. */
  isHeldBack?: boolean;
  /** When its stop delay is over, once it has been told to stop. */
  signalAt?: number;
  /** How and when it has ceased to serve. For a task that is stopped or hangs, that is its stop signal. */
  end?: End;
  endedAt?: number;
  /** When its process is gone, or will be. */
  goneAt?: number;
  isSignalReported?: true;
  isEndReported?: true;
  /** When Berth asked for its stop, or acknowledged its end. */
  dismissedAt?: number;
  /** When Berth was first in a position to know that it does not serve any more. */
  lostAt?: number;
}

/** What one evaluation of the scheduler has done. */
export interface Decision {
  readonly placed: readonly Container[];
  readonly dismissed: readonly Container[];
  /** The free CPU of each machine before the evaluation. */
  readonly freeBefore: ReadonlyMap<Machine, number>;
  /** A machine whose room another worker had while a plan was applied. */
  readonly contested: Machine | undefined;
}

export interface Facts {
  readonly time: number;
  readonly machines: ReadonlyMap<string, Machine>;
  readonly services: ReadonlyMap<string, Service>;
  /** For each volume, when each machine got its copy. */
  readonly copies: ReadonlyMap<string, ReadonlyMap<Machine, number>>;
  /** The most seconds that a stop can take. */
  readonly longestStop: number;
  /** The tasks whose processes exist, including those of removed services. */
  readonly alive: readonly Container[];
  /** The machine on which a slot last started with a volume. */
  homeOf(slot: string, volume: string | undefined): Machine | undefined;
  /** Its free CPU. */
  roomOn(machine: Machine): number;
  /** False while the news of something that happened at `time` may still be in the queue. */
  isKnown(time: number): boolean;
  shownStatus(service: Service): ServiceStatus;
}

/** One of the promises. Each method yields a sentence for each way in which it finds the promise broken. */
export interface Watcher {
  /** After an evaluation that has placed or stopped a task. */
  decided?(decision: Decision): Iterable<string>;
  /** Before an agent tries to start a task. */
  starting?(container: Container): Iterable<string>;
  /** Whenever everything that was due at one moment has happened, and before time goes on. */
  settled?(): Iterable<string>;
}

export function serves({ startedAt, end }: Container): boolean {
  return startedAt !== undefined && end === undefined;
}

/** True if it serves, or if Berth cannot know yet that it does not. */
export function seemsToServe({ startedAt, lostAt }: Container): boolean {
  return startedAt !== undefined && lostAt === undefined;
}

/** True if Berth still expects the task to run, now or later. */
export function isExpected({ dismissedAt, isSignalReported, isEndReported, machine }: Container): boolean {
  return dismissedAt === undefined && !isSignalReported && !isEndReported && machine.known !== 'down';
}

/** True if it has ended by a fault of its release or of its machine. */
export function hasFailed({ end }: Container): boolean {
  return end === 'crashed' || end === 'rejected' || end === 'vanished';
}

export function slotsOf(containers: readonly Container[]): Set<string> {
  return new Set(containers.map(({ slot }) => slot));
}

/** The slots that Berth has not given up. One that has never had a task is missing. */
export function keptSlots({ containers }: Service): Set<string> {
  return slotsOf(containers.filter(({ dismissedAt }) => dismissedAt === undefined));
}

/** True if Berth must know by now that the slot does not serve. */
export function isKnownDown(facts: Facts, { containers }: Service, slot: string): boolean {
  const own = containers.filter((container) => container.slot === slot);
  const started = own.filter(({ startedAt }) => startedAt !== undefined);
  const isOld = ({ lostAt }: Container) => lostAt !== undefined && facts.isKnown(lostAt);
  return started.every(isOld) && own.some(({ placedAt }) => facts.isKnown(placedAt));
}

/** True if the machine is open to new tasks of the service, as far as Berth knows and apart from its room. */
export function accepts(machine: Machine, { sketch }: Service): boolean {
  return machine.known === 'ready' && !machine.isDraining && sketch.avoids !== machine.name;
}

/** True if neither its mode nor any data ties the task to a machine. */
export function couldGoAnywhere(facts: Facts, { service, volume }: Container): boolean {
  if (service.sketch.mode === 'global') return false;
  if (volume === undefined || service.sketch.movable) return true;
  const isShared = [...facts.services.values()].some((other) => other !== service && other.sketch.volume === volume);
  return !isShared && !facts.copies.has(volume);
}
