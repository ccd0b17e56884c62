import type { Problem } from '../../schema.ts';
import { nearMissOf } from '../../text.ts';

const OPENS = 'write the time at which the window opens in from, such as "08:00", and its days in days';
const CLOSES = 'write the time at which the window closes in to, such as "19:00"';
const AWAKE = 'a window is the time in which the nodes run';
const RANGE = 'such as days: Mon-Fri, from: "07:30", to: "20:30"';

/**
 * What to write for the fields of kube-green, KEDA, kube-downscaler, Karpenter, CronJob, Instance Scheduler and the
 * scheduled actions of Auto Scaling, by their names in lower case.
 */
const HINTS: ReadonlyMap<string, string> = new Map([
  ['start', OPENS],
  ['starttime', OPENS],
  ['begintime', OPENS],
  ['end', CLOSES],
  ['endtime', CLOSES],
  ['wakeupat', `${AWAKE}, so write this time in from`],
  ['sleepat', `${AWAKE}, so write this time in to`],
  ['uptime', `write days, from and to, ${RANGE}`],
  ['downtime', `${AWAKE}, so write the other hours, ${RANGE}`],
  ['weekdays', 'write days, with names such as Mon-Fri'],
  ['duration', `${CLOSES}, or durationMinutes beside cron`],
  ['schedule', 'write days, from and to, or cron and durationMinutes'],
  ['recurrence', 'write days, from and to, or cron and durationMinutes'],
  ['tz', 'did you mean timezone?'],
  ['desiredreplicas', "a schedule's number of nodes is replicas"],
  ['desiredcapacity', "a schedule's number of nodes is replicas"],
]);

/** Says what to write instead, if `problem` is about a field that the windows of the list `path` do not have. */
export function withFieldHint(problem: Problem, path: string, known: readonly string[]): Problem {
  const [, list, field = ''] = /^([\w.]+)\[\d+\]\.([\w-]+)$/.exec(problem.path) ?? [];
  if (list !== path || known.includes(field)) return problem;
  const meant = nearMissOf(field, known);
  const hint = HINTS.get(field.toLowerCase()) ?? (meant && `did you mean ${meant}?`);
  return hint === undefined ? problem : { path: problem.path, message: `unknown field: ${hint}` };
}
