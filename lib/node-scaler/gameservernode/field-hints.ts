import type { Problem } from '../../schema.ts';
import { nearMissOf } from '../../text.ts';

const START_HINT = 'write the time at which the window opens in from, such as "08:00", and its days in days';
const END_HINT = 'write the time at which the window closes in to, such as "19:00"';
const WINDOW_MEANING = 'a window is the time in which the nodes run';
const WINDOW_EXAMPLE = 'such as days: Mon-Fri, from: "07:30", to: "20:30"';

/**
 * Hints for users who write a field of another tool, by its name in lower case. They cover kube-green, KEDA,
 * kube-downscaler, Karpenter, CronJob, Instance Scheduler and the scheduled actions of Auto Scaling.
 */
const WINDOW_HINTS: ReadonlyMap<string, string> = new Map([
  ['start', START_HINT],
  ['starttime', START_HINT],
  ['begintime', START_HINT],
  ['end', END_HINT],
  ['endtime', END_HINT],
  ['wakeupat', `${WINDOW_MEANING}, so write this time in from`],
  ['sleepat', `${WINDOW_MEANING}, so write this time in to`],
  ['uptime', `write days, from and to, ${WINDOW_EXAMPLE}`],
  ['downtime', `${WINDOW_MEANING}, so write the other hours, ${WINDOW_EXAMPLE}`],
  ['weekdays', 'write days, with names such as Mon-Fri'],
  ['duration', `${END_HINT}, or durationMinutes beside cron`],
  ['schedule', 'write days, from and to, or cron and durationMinutes'],
  ['recurrence', 'write days, from and to, or cron and durationMinutes'],
  ['tz', 'did you mean timezone?'],
  ['desiredreplicas', "a schedule's number of nodes is replicas"],
  ['desiredcapacity', "a schedule's number of nodes is replicas"],
]);

const MINIMUM_HINT = 'the smallest number of nodes is replicas';
const MAXIMUM_HINT = 'the largest number of nodes is maxReplicas';

/** Hints for users who write the size limits of a HorizontalPodAutoscaler or of an EKS node group. */
const LIMIT_HINTS: ReadonlyMap<string, string> = new Map([
  ['minreplicas', MINIMUM_HINT],
  ['minsize', MINIMUM_HINT],
  ['maxsize', MAXIMUM_HINT],
]);

/** Says what to write instead, if `problem` is about a field that the spec does not have. */
export function withSpecHint(problem: Problem, known: readonly string[]): Problem {
  const [, field] = /^spec\.([\w-]+)$/.exec(problem.path) ?? [];
  return field === undefined || known.includes(field) ? problem : withHint(problem, commonHint(field, known));
}

/** Adds a hint to `problem` if it is about an unknown field of a schedule or shrink window in the list at `path`. */
export function withFieldHint(problem: Problem, path: string, known: readonly string[]): Problem {
  const [, list, field = ''] = /^([\w.]+)\[\d+\]\.([\w-]+)$/.exec(problem.path) ?? [];
  if (list !== path || known.includes(field)) return problem;
  return withHint(problem, WINDOW_HINTS.get(field.toLowerCase()) ?? commonHint(field, known));
}

function commonHint(field: string, known: readonly string[]): string | undefined {
  const meant = nearMissOf(field, known);
  if (meant !== undefined) return `did you mean ${meant}?`;
  return known.includes('replicas') ? LIMIT_HINTS.get(field.toLowerCase()) : undefined;
}

function withHint(problem: Problem, hint: string | undefined): Problem {
  return hint === undefined ? problem : { path: problem.path, message: `unknown field: ${hint}` };
}
