import { isDeepStrictEqual } from 'node:util';
import type { Workload } from '../../sim/eks/deployments.ts';
import { clockTime, counted, sumOf } from '../numbers.ts';
import { inOffice, type Office, type OfficeSample, playMinute } from '../office-hours/office.ts';
import { isAtRest } from '../office-hours/play.ts';
import { DAY_MINUTES, DAY_NODES, TIMEZONE, timeAt } from '../office-hours/week.ts';
import { type Chapter, type EngineStage, type PlayedChapter, unmetClaims } from './chapter.ts';

/** Minutes of the week: the office closes on Monday, and opens on Tuesday. */
const CLOSES = 19 * 60;
const OPENS = DAY_MINUTES + 8 * 60;
/** The evening is played until the group is empty, but no further than this. */
const LATEST = CLOSES + 60;
const JOB_MINUTES = 12;
/** While the drain waits, ticks are this many minutes apart, because they take most of the chapter's time. */
const WAITING_MINUTES = 3;

/** If its pod were evicted, it would have to begin again, and would find no node. */
const REPORT: Workload = { name: 'report', kind: 'Job', replicas: 1, runSeconds: JOB_MINUTES * 60 };

const JOB_CHANGES = {
  running: `Somebody starts a Kubernetes Job that takes ${JOB_MINUTES} minutes.`,
  finished: 'The Job finishes.',
  pending: 'The Job has lost its pod.',
} as const;

interface NightSample extends OfficeSample {
  readonly job: keyof typeof JOB_CHANGES;
}

const timeText = (minute: number): string => clockTime(timeAt(minute), TIMEZONE);

export const OFFICE_NIGHT: Chapter<EngineStage> = {
  title: "The node scaler lets an office's nodes sleep at night, and waits for a late Job",
  setting: [
    `The schedule asks for ${DAY_NODES} nodes on weekdays from ${timeText(OPENS)} to ${timeText(CLOSES)}, and otherwise for none. Time is simulated.`,
  ],
  play: (stage) => inOffice({ ...stage, minute: CLOSES - 60 }, play),
};

async function play(office: Office): Promise<PlayedChapter> {
  const { deployments, eks } = office;
  const samples: NightSample[] = [];
  const visit = async (minute: number): Promise<NightSample> => {
    const cluster = await playMinute(office, minute);
    const unfinished = deployments.available(REPORT) > 0 ? 'running' : 'pending';
    const sample: NightSample = { ...cluster, job: deployments.completions(REPORT) > 0 ? 'finished' : unfinished };
    samples.push(sample);
    return sample;
  };

  deployments.apply(REPORT);
  // The pods get their nodes in one minute, and start in the next.
  for (const minute of [CLOSES - 3, CLOSES - 2]) await visit(minute);
  let night = await visit(CLOSES);
  while (night.machines > 0 && night.minute < LATEST) {
    const isWaiting = isDeepStrictEqual({ ...samples.at(-2), minute: night.minute }, night);
    night = await visit(night.minute + (isWaiting ? WAITING_MINUTES : 1));
  }
  // The ticks of the night are left out. The schedule orders its machines ten minutes ahead.
  let morning = await visit(OPENS - 10);
  while (!(morning.target > 0 && isAtRest(morning)) && morning.minute < OPENS)
    morning = await visit(morning.minute + 1);

  const claims = unmetClaims({
    'the Job finishes in the evening': night.job === 'finished',
    'the group is empty at night': night.machines === 0,
    'all pods run again when the office opens': isAtRest(morning),
  });
  return { lines: timelineOf(samples), problems: [...claims, ...eks.violations] };
}

/** A line for each change between two samples of the cluster. */
function timelineOf(samples: readonly NightSample[]): string[] {
  return samples.flatMap((sample, at) => {
    const before = samples[at - 1];
    if (before === undefined) return [];
    const { minute, nodes, machines, job, available } = sample;
    const pods = counted(sumOf(available, Number), 'pod');
    const left = machines === 0 ? 'The group is empty.' : `It keeps ${machines}.`;
    const changes = [
      nodes.pending > before.nodes.pending && `Berth orders ${counted(nodes.pending, 'machine')}.`,
      nodes.active > 0 &&
        isAtRest(sample) &&
        !isAtRest(before) &&
        `The group has ${counted(nodes.active, 'ready node')}, and ${pods} serve requests.`,
      job !== before.job && JOB_CHANGES[job],
      nodes.draining > before.nodes.draining &&
        `Berth begins to drain ${counted(before.nodes.active - nodes.active, 'node')}.`,
      before.available.some(Boolean) && !available.some(Boolean) && 'Berth has evicted the other pods.',
      machines < before.machines && `Berth has removed ${counted(before.machines - machines, 'machine')}. ${left}`,
    ];
    return changes.filter(Boolean).map((change) => `${timeText(minute)}  ${change}`);
  });
}
