import type { VNode } from 'preact';
import type { HistoryEvent, HistoryKind } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { hoursIn, instantOf, localOf, timeIn } from '../event-range.ts';
import { clock, counted, HOUR_MS, inLocalTime, matches } from '../format.ts';
import { Badge, Choice, Filter, Loaded, NodeLink, Only } from '../parts/basics.tsx';
import { Chart } from '../parts/chart.tsx';
import { Table } from '../parts/table.tsx';
import { change, href } from '../route.ts';
import { histogram } from '../timelines.ts';
import type { ViewProps } from './view.ts';

const RANGES: readonly (readonly [hours: string, text: string])[] = [
  ['1', 'the last hour'],
  ['12', 'the last 12 hours'],
  ['24', 'the last day'],
  ['168', 'the last week'],
];

/** The ranges on offer, with that of the address. */
function rangesWith(hours: string): typeof RANGES {
  return RANGES.some(([one]) => one === hours)
    ? RANGES
    : [...RANGES, [hours, `the last ${counted(Number(hours), 'hour')}`]];
}

const KINDS: Readonly<Record<string, readonly HistoryKind[]>> = {
  tasks: ['task-failed', 'tasks-orphaned', 'tasks-preempted', 'tasks-moving', 'placement-rejected', 'service-blocked'],
  rollouts: ['rollout-started', 'rollout-finished', 'rollout-paused', 'rolled-back'],
  nodes: ['node-disconnected', 'node-down', 'node-reconnected', 'node-ineligible'],
  scalings: [
    'group-scaled',
    'nodepool-closed',
    'nodepool-opened',
    'group-closed',
    'group-opened',
    'node-cordoned',
    'node-uncordoned',
    'pods-evicted',
    'drain-blocked',
    'node-removed',
  ],
  changes: ['service-changed', 'node-changed', 'pool-changed', 'group-changed'],
  quarantine: ['message-quarantined'],
};

/** The answer of `berth events`. */
export function Events({ status, query }: ViewProps): VNode {
  const { pool = '', q, service, task } = query;
  const hours = String(hoursIn(query.hours));
  const [since, until] = [query.from, query.until].map(timeIn);
  const last = Number(hours) * HOUR_MS;
  const [about = '', kinds] = Object.entries(KINDS).find(([name]) => name === query.about) ?? [];
  const begin = since ?? (until === undefined ? undefined : until - last);
  const range = begin === undefined ? { last: String(last) } : { since: String(begin), until: until?.toString() };
  const answer = useAnswer('events', { ...range, pool, service, kind: kinds?.join(',') });
  const end = until ?? answer.readAt ?? 0;
  return (
    <>
      <div class="controls">
        <Choice
          label="Time"
          name="hours"
          value={begin === undefined ? hours : ''}
          options={begin === undefined ? rangesWith(hours) : [['', 'custom range'], ...RANGES]}
          clears={['from', 'until']}
        />
        <Moment label="From" name="from" value={query.from} />
        <Moment label="Until" name="until" value={query.until} />
        <Choice
          label="About"
          name="about"
          value={about}
          options={[['', 'anything'], ...Object.keys(KINDS).map((name) => [name, name] as const)]}
        />
        <Choice
          label="Pool"
          name="pool"
          value={pool}
          options={[['', 'all'], ...status.pools.map((one) => [one.pool, one.pool] as const)]}
          clears={['service', 'task']}
        />
        <Filter value={q} hint="pool, name or text" />
      </div>
      {(task ?? service) !== undefined && (
        <Only
          what={`the events of ${task === undefined ? `service ${service}` : `task ${task}`}`}
          all={href('events', { ...query, service: '', task: '' })}
        />
      )}
      {since !== undefined && since > end && until !== undefined && (
        <p class="notice warn">Until is earlier than From: swap the two.</p>
      )}
      <Loaded answer={answer}>
        {({ events, repeats, more, keptDays }) => {
          const repeatsOf = new Map(repeats.map((one) => [one.id, one]));
          // A filter may match only one of the repeats, such as by its task.
          const isFolded = !q && task === undefined;
          const shown = events.filter(
            (one) => (task === undefined || one.taskId === task) && matches(q, one.kind, one.message, ...namesIn(one)),
          );
          const { times, all, warnings } = histogram(shown, begin ?? end - last, end);
          return (
            <>
              {more && (
                <p class="notice warn">
                  Only the newest {counted(events.length, 'event')} in this range are shown. Choose a shorter range, a
                  pool or a kind.
                </p>
              )}
              <section class="card">
                <Chart
                  label="Events over time"
                  height={130}
                  times={times}
                  series={[
                    { label: 'Events', colour: 'fill', draw: 'bars', values: all },
                    { label: 'Warnings among them', colour: 'bad', draw: 'bars', values: warnings },
                  ]}
                />
              </section>
              <p class="soft">
                {counted(shown.length, 'event')}, newest first, in the time zone of this browser. Events are kept for{' '}
                {counted(keptDays, 'day')}.
              </p>
              <Table
                label="Events"
                rows={shown.filter(({ id }) => !isFolded || repeatsOf.has(id)).toReversed()}
                keyOf={({ at, id }) => `${at} ${id}`}
                empty={
                  q || about || pool || service || task
                    ? 'No events in this range match the filters.'
                    : 'No events are recorded for this range.'
                }
                columns={{
                  Time: ({ at }) => (
                    <time class="name" dateTime={new Date(at).toISOString()}>
                      {clock(at)}
                    </time>
                  ),
                  Kind: ({ kind, level }) => <Badge state={kind} tone={level === 'warning' ? 'bad' : 'plain'} />,
                  ...(status.pools.length > 1 && {
                    Pool: (event: HistoryEvent) => <span class="name">{event.pool}</span>,
                  }),
                  About: (event) => <Subject event={event} />,
                  What: ({ id, message }) => {
                    const { times = 1, since = 0, nodes = 0 } = (isFolded && repeatsOf.get(id)) || {};
                    return (
                      <>
                        {times > 1 && (
                          <Badge
                            state={`${times} times${nodes > 1 ? ` on ${nodes} nodes` : ''} since ${clock(since)}`}
                          />
                        )}{' '}
                        {inLocalTime(message)}
                      </>
                    );
                  },
                }}
              />
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function namesIn({ pool, serviceId, slot, nodeId, taskId, cluster, group }: HistoryEvent): (string | undefined)[] {
  return [pool, serviceId, slot, nodeId, taskId, cluster, group];
}

function Moment({
  label,
  name,
  value = '',
}: {
  readonly label: string;
  readonly name: string;
  readonly value: string | undefined;
}): VNode {
  return (
    <label>
      {label}
      <input
        type="datetime-local"
        value={localOf(value)}
        onChange={({ currentTarget }) => change({ [name]: instantOf(currentTarget.value) })}
      />
    </label>
  );
}

function Subject({
  event: { pool = '', serviceId, slot, nodeId, cluster, group },
}: {
  readonly event: HistoryEvent;
}): VNode {
  if (group !== undefined)
    return (
      <a class="name" href={href('groups', { cluster, group })}>
        {group}
      </a>
    );
  if (serviceId)
    return (
      <a class="name" href={href('services', { pool, service: serviceId })}>
        {slot ?? serviceId}
      </a>
    );
  return nodeId === undefined ? <a href={href('nodes', { pool })}>{pool}</a> : <NodeLink pool={pool} node={nodeId} />;
}
