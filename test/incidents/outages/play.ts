import { NightBed } from '../../nights/bed.ts';
import { MADE_UP } from '../../nights/cases/apps.ts';
import { each, type Night } from '../../nights/night.ts';
import type { Watcher } from '../../nights/play.ts';
import type { Calendar } from '../calendar.ts';
import { Course } from '../course.ts';
import { playScript, type Script } from '../play.ts';
import { CAUSES, type Cause } from './causes.ts';
import { type Job, onLostJob, startJob } from './jobs.ts';
import { Ticker } from './ticker.ts';

/** No tick is skipped for so long after an outage begins. That covers the five minutes for which Kubernetes waits. */
const CLOSELY_WATCHED_MINUTES = 8;

/** What an outage shares with its undisturbed twin. */
export interface OutageScene extends Pick<Night, 'groups' | 'apps' | 'hasNodePool'> {
  /** The outage begins after the tick of its `moment`. */
  readonly calendar: Calendar;
  readonly jobs?: readonly Job[];
}

export interface Outage {
  readonly cause: Cause;
  readonly minutes: number;
}

/** Without an outage, this plays the twin. */
export async function playOutage(scene: OutageScene, outage?: Outage, watch?: Watcher): Promise<Course> {
  const bed = await NightBed.start({ name: 'outage', source: MADE_UP, ...scene });
  try {
    const ticker = new Ticker(bed);
    const course = new Course(scene.calendar);
    onLostJob(bed, ticker, (loss) => course.lostJobs.push(loss));
    bed.advanceTo(scene.calendar.start);
    const tick = (event?: object) => ticker.tick(event);
    await playScript(bed, scriptOf(bed, ticker, scene, outage), course, { tick, watch, stops: stopsOf(scene) });
    return course;
  } finally {
    await bed.world.close();
  }
}

function scriptOf(bed: NightBed, ticker: Ticker, { calendar, jobs = [] }: OutageScene, outage?: Outage): Script {
  const script: Script = new Map();
  const add = (minute: number, act: () => void): void => {
    const earlier = script.get(minute);
    script.set(minute, () => {
      earlier?.();
      act();
    });
  };
  for (const job of jobs) add(job.from, () => startJob(bed, job));
  if (outage === undefined) return script;
  let repair: () => void;
  add(calendar.moment, () => {
    repair = CAUSES[outage.cause](bed, ticker);
  });
  add(calendar.moment + outage.minutes, () => repair());
  return script;
}

function stopsOf({ calendar: { moment }, apps, jobs = [] }: OutageScene): number[] {
  const loadChanges = apps.flatMap(({ load = {} }) => Object.keys(load).map(Number));
  return [
    ...[moment, ...loadChanges].flatMap((minute) => [minute - 1, minute]),
    ...each(CLOSELY_WATCHED_MINUTES).map((minutes) => moment + minutes + 1),
    // A pod takes up to a minute to start.
    ...jobs.map(({ from, minutes }) => from + minutes + 1),
  ];
}
