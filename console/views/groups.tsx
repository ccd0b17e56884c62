import type { VNode } from 'preact';
import type { GroupSummary, GroupUsage, HistoryEvent, StatusProblem } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { clockWithZone, counted, DAY_MS, describeTarget, inLocalTime, matches, nodeName } from '../format.ts';
import { describeNextChange, scheduledChanges } from '../next-change.ts';
import { Ago, Badge, Choice, Disclosure, Filter, Loaded, Only } from '../parts/basics.tsx';
import { Chart } from '../parts/chart.tsx';
import { Table } from '../parts/table.tsx';
import { href } from '../route.ts';
import { groupTimeline } from '../timelines.ts';
import { emptyText, isWhole, unreadOf } from '../unread.ts';
import { MachineHours } from './machine-hours.tsx';
import { UnreadParts } from './problems.tsx';
import type { ViewProps } from './view.ts';

const SPANS = [
  ['week', '2 days back, the week ahead', 2 * DAY_MS, 7 * DAY_MS],
  ['hours', '3 hours back and ahead', DAY_MS / 8, DAY_MS / 8],
  ['day', 'a day back and ahead', DAY_MS, DAY_MS],
  ['weeks', 'a week back and ahead', 7 * DAY_MS, 7 * DAY_MS],
] as const;

/** The answers of `berth scaler status` and `berth scaler timetable`, after the stored scalings. */
export function Groups({ status, query }: ViewProps): VNode {
  const [span, , back, forth] = SPANS.find(([name]) => name === query.span) ?? SPANS[0];
  const answer = useAnswer('groups', {});
  const history = useAnswer(
    'events',
    answer.value?.deployed ? { last: String(back), kind: 'group-scaled' } : undefined,
  );
  const usage = useAnswer('usage', answer.value?.deployed ? {} : undefined);
  const now = answer.readAt ?? 0;
  return (
    <Loaded answer={answer}>
      {({ deployed, groups, unread }) => {
        if (!deployed)
          return (
            <p class="notice plain">
              The node scaler is not deployed, or has no cluster. Add one to "clusters" in berth.json.
            </p>
          );
        const shown = groups.filter(
          ({ cluster, group }) =>
            cluster === (query.cluster ?? cluster) &&
            group === (query.group ?? group) &&
            matches(query.q, group, cluster),
        );
        return (
          <>
            <div class="controls">
              <Choice label="Time" name="span" value={span} options={SPANS.map(([name, text]) => [name, text])} />
              <Filter value={query.q} hint="node group or cluster" />
            </div>
            {(query.group ?? query.cluster) !== undefined && (
              <Only
                what={query.group === undefined ? `cluster ${query.cluster}` : `node group ${query.group}`}
                all={href('groups', { ...query, cluster: '', group: '' })}
              />
            )}
            <UnreadParts
              unread={[...unread, ...unreadOf('earlier sizes', history), ...unreadOf('machine hours', usage)]}
            />
            {history.value?.more && (
              <p class="notice plain">
                There are more scaling events than the charts can show. Choose a shorter range.
              </p>
            )}
            {shown.length === 0 && (
              <p class="empty">{emptyText(isWhole(unread, 'groups'), noneText(query.group, groups))}</p>
            )}
            {shown.map((group) => (
              <Group
                key={`${group.cluster} ${group.group}`}
                group={group}
                isNew={isNewGroup(group, status.problems)}
                events={history.value?.events}
                usages={usage.value?.groups}
                range={{ from: now - back, now, until: now + forth }}
              />
            ))}
          </>
        );
      }}
    </Loaded>
  );
}

function noneText(named: string | undefined, groups: readonly GroupSummary[]): string {
  if (named !== undefined && !groups.some(({ group }) => group === named)) {
    return 'This node group no longer exists, or the address is wrong.';
  }
  return groups.length === 0 ? 'No node group was found.' : 'No node group matches.';
}

/** True while a group waits for its first tick. The status reports a problem once that tick is overdue. */
function isNewGroup({ cluster, group, state }: GroupSummary, problems: readonly StatusProblem[]): boolean {
  const hasProblem = problems.some(
    ({ subject }) => subject.kind === 'group' && subject.cluster === cluster && subject.group === group,
  );
  return state === 'NotSeenYet' && !hasProblem;
}

interface GroupProps {
  readonly group: GroupSummary;
  readonly isNew: boolean;
  readonly events: readonly HistoryEvent[] | undefined;
  /** Of all groups. Undefined if they were not read. */
  readonly usages: readonly GroupUsage[] | undefined;
  readonly range: Readonly<Record<'from' | 'now' | 'until', number>>;
}

function Group({ group: summary, isNew, events, usages, range }: GroupProps): VNode {
  const { cluster, group, provider, state, well, size, targetSource, lastTick, drains, notes, ahead } = summary;
  const { paused, schedules = [], skipped = [], troubledDatabases = [] } = summary;
  const { times, active, draining, target, planned } = groupTimeline(summary, events, range);
  // The timetable of a group that is paused or invalid does not apply.
  const present = paused ? undefined : ahead[0];
  const changes = scheduledChanges(summary);
  const hasRange = [...ahead, ...changes].some(({ maxReplicas }) => maxReplicas !== undefined);
  // The target of a NodePool is no number of nodes.
  const hasSize = provider !== 'karpenter';
  const isAtTarget = hasSize ? size?.active === size?.target : state === 'AtTarget';
  const isSettled = well && isAtTarget && drains.length === 0;
  const needsAttention = paused || troubledDatabases.length > 0;
  const tone = !well && !isNew ? 'bad' : needsAttention ? 'warn' : isSettled ? 'good' : 'busy';
  const scheduled = !hasSize ? 'Scheduled (1 is awake)' : hasRange ? 'Scheduled minimum' : 'Scheduled';
  return (
    <section class="card">
      <h2>
        {group} <Badge state={state} tone={tone} />{' '}
        {paused && state !== 'Paused' && <Badge state="Paused" tone="warn" />}{' '}
        <span class="soft">
          {cluster}
          {provider && `, ${provider}`},{' '}
          {lastTick === undefined ? (
            'no tick yet'
          ) : (
            <>
              last tick <Ago at={lastTick} />
            </>
          )}
        </span>
      </h2>
      {size && (
        <p>
          Target <b>{describeTarget(size.target, provider)}</b>
          {targetSource && targetSource !== 'base' && ` (${targetSource})`} · <b>{size.active}</b> active ·{' '}
          <b>{size.pending}</b> pending · <b>{size.draining}</b> draining
        </p>
      )}
      <p>
        {present?.maxReplicas !== undefined &&
          `It may now have ${describeTarget(present.target, provider, present.maxReplicas)} nodes. `}
        {describeNextChange(summary)}
      </p>
      {schedules.map((schedule) => (
        <p key={schedule} class="soft">
          Schedule {schedule}
        </p>
      ))}
      {skipped.map(({ schedule, dates }) => (
        <p key={schedule} class="soft">
          Schedule {schedule} skips {dates.join(', ')}.
        </p>
      ))}
      {notes.map((note) => (
        <p key={note} class={`notice ${troubledDatabases.includes(note) ? 'bad' : well ? 'plain' : 'warn'}`}>
          {inLocalTime(note)}
        </p>
      ))}
      <Chart
        label={`Nodes of ${group} over time`}
        height={200}
        times={times}
        series={[
          { label: 'Active', colour: 'fill', draw: 'area', values: active },
          { label: 'Draining', colour: 'warn', draw: 'line', values: draining },
          ...(hasSize ? ([{ label: 'Target', colour: 'text', draw: 'line', values: target }] as const) : []),
          ...(present ? ([{ label: scheduled, colour: 'good', draw: 'dashes', values: planned }] as const) : []),
        ]}
      />
      {drains.length > 0 && (
        <>
          <h3>Drains</h3>
          <Table
            label={`Drains of ${group}`}
            rows={drains}
            keyOf={({ node }) => node}
            empty=""
            columns={{
              Node: ({ node }) => (
                <span class="name" title={node}>
                  {nodeName(node)}
                </span>
              ),
              Begun: ({ since }) => since !== undefined && <Ago at={since} />,
              'Waits for': ({ heldBy }) => inLocalTime(heldBy),
            }}
          />
        </>
      )}
      {usages && <MachineHours usage={usages.find((one) => one.cluster === cluster && one.group === group)} />}
      {present && (
        <Disclosure
          name={`${cluster} ${group}`}
          summary={`${counted(changes.length, 'scheduled change')} in the week ahead`}
        >
          <Table
            label={`Schedule of ${group}`}
            rows={changes}
            keyOf={({ at }) => String(at)}
            empty="The target does not change."
            columns={{
              Time: ({ at, timezone }) => clockWithZone(at, timezone),
              Target: (change) => describeTarget(change.target, provider, change.maxReplicas),
              'Set by': ({ source }) => source,
            }}
          />
        </Disclosure>
      )}
    </section>
  );
}
