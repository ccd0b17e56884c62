import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import type { NightBed } from '../nights/bed.ts';
import type { Calendar } from './calendar.ts';

/** Every kind of monitoring has fired its alarm after so many minutes. */
const ALARM_MINUTES = 15;

export interface Tick {
  readonly outcomes: readonly ObjectOutcome[];
  /** Set if the tick did not run, or could not read the cluster or a group. */
  readonly failure?: 'no ticks' | 'failed ticks';
}

interface State {
  readonly minute: number;
  /** The ready pods of the application. */
  readonly pods: number;
  readonly machines: number;
}

/** Records what happens in a scene. Pods and machines are counted in the cluster, whatever Berth says. */
export class Course {
  /** The first three count only within the application's hours. */
  readonly totals = { pendingMinutes: 0, downMinutes: 0, evictions: 0, machineMinutes: 0 };
  /** Minutes of replicas that are not ready or do not exist, within the application's hours. */
  missingMinutes = 0;
  /** Each Job that was cut short, and by whom. */
  readonly lostJobs: string[] = [];
  readonly alarms = new Set<string>();
  readonly calendar: Calendar;
  warnings: readonly string[] = [];
  readonly #states: State[] = [];
  #degradedSince = new Map<string, number>();

  constructor(calendar: Calendar) {
    this.calendar = calendar;
  }

  /** Counts the present state for so many minutes. */
  count(bed: NightBed, minutes: number): void {
    const { minute, workloads, apps } = bed;
    const own = apps.filter(({ namespace }) => namespace === undefined).map(({ name }) => workloads.named(name));
    const ready = own.filter(({ replicas }) => replicas > 0).map((one) => workloads.available(one));
    this.#states.push({ minute, pods: ready.reduce((sum, pods) => sum + pods, 0), machines: bed.machines() });
    this.totals.machineMinutes += minutes * bed.machines();
    if (!this.calendar.isOpen(minute)) return;
    this.totals.pendingMinutes += minutes * countPending(bed);
    for (const one of own) this.missingMinutes += minutes * Math.max(0, one.replicas - workloads.available(one));
    this.totals.downMinutes += minutes * ready.filter((pods) => pods === 0).length;
  }

  countEvictions(minute: number, outcomes: readonly ObjectOutcome[]): void {
    const evictions = outcomes.flatMap(({ report }) => report.actions).filter(({ kind }) => kind === 'pod-evicted');
    if (this.calendar.isOpen(minute)) this.totals.evictions += evictions.length;
  }

  noteAlarms(minute: number, { outcomes, failure }: Tick): void {
    const degraded = outcomes.flatMap(({ status }) => status.degraded ?? []).filter((one) => one !== 'MachinesEnding');
    const reasons = failure === undefined ? degraded : [...degraded, failure];
    this.#degradedSince = new Map(reasons.map((reason) => [reason, this.#degradedSince.get(reason) ?? minute]));
    for (const [reason, since] of this.#degradedSince) if (minute - since + 1 >= ALARM_MINUTES) this.alarms.add(reason);
  }

  stateAt(minute: number): State {
    return this.#states.findLast((state) => state.minute <= minute) as State;
  }
}

export function countPending({ cluster }: NightBed): number {
  return cluster.store.list('pods').filter(({ spec }) => spec.nodeName === undefined).length;
}
