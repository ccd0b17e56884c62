import type { GroupSize, GroupSummary, HistoryEvent } from '../lib/client/index.ts';

/** The values of the charts. */

export interface GroupTimeline {
  readonly times: number[];
  /** Each is null where it is not known: the sizes after now and before the first tick, `planned` before now. */
  readonly active: (number | null)[];
  readonly draining: (number | null)[];
  readonly target: (number | null)[];
  readonly planned: (number | null)[];
}

/** A node group from `from` to `until`: its stored sizes, its size at `now`, and its schedule. `events` is undefined if they were not read. */
export function groupTimeline(
  { cluster, group, size, ahead }: GroupSummary,
  events: readonly HistoryEvent[] | undefined,
  { from, now, until }: Readonly<Record<'from' | 'now' | 'until', number>>,
): GroupTimeline {
  const past = (events ?? []).filter(
    (event) => event.cluster === cluster && event.group === group && event.at > from && event.at < now,
  );
  const later = ahead.filter(({ at }) => at > now && at < until);
  const present = ahead.findLast(({ at }) => at <= now) ?? ahead[0];
  const points: { at: number; size?: GroupSize | undefined; planned?: number | undefined }[] = [
    { at: from, size: past.length > 0 ? past[0]?.sizeBefore : events && size },
    ...past,
    { at: now, size, planned: present?.target },
    ...later.map(({ at, target }) => ({ at, planned: target })),
    { at: until, planned: (later.at(-1) ?? present)?.target },
  ];
  // A step is drawn up to the next time, so the present size has to end right after now.
  points.splice(past.length + 2, 0, { at: now + 1, planned: present?.target });
  return {
    times: points.map(({ at }) => at),
    active: points.map((point) => point.size?.active ?? null),
    draining: points.map((point) => point.size?.draining ?? null),
    target: points.map((point) => point.size?.target ?? null),
    planned: points.map(({ planned }) => planned ?? null),
  };
}

const BUCKETS = 60;

/** The numbers of all events, and of the warnings among them, in equal parts of a range of time. */
export function histogram(
  events: readonly HistoryEvent[],
  from: number,
  until: number,
): Record<'times' | 'all' | 'warnings', number[]> {
  const step = Math.max(1, (until - from) / BUCKETS);
  const times = Array.from({ length: BUCKETS + 1 }, (_, index) => from + index * step);
  const [all, warnings] = [times.map(() => 0), times.map(() => 0)];
  for (const { at, level } of events) {
    const index = Math.min(BUCKETS - 1, Math.max(0, Math.floor((at - from) / step)));
    all[index] = (all[index] ?? 0) + 1;
    if (level === 'warning') warnings[index] = (warnings[index] ?? 0) + 1;
  }
  return { times, all, warnings };
}
