import type { VNode } from 'preact';
import type { BerthStatus, ProblemSubject, Unread } from '../../lib/client/index.ts';
import { useShownAnswers } from '../answers.ts';
import { clock, counted, inLocalTime, nodeName, number } from '../format.ts';
import { Badge, CommandLine, Meter } from '../parts/basics.tsx';
import { Table } from '../parts/table.tsx';
import { href } from '../route.ts';
import { byReason, countText, emptyText, isWhole } from '../unread.ts';
import type { ViewProps } from './view.ts';

function NoProblems({ isWhollyRead }: { readonly isWhollyRead: boolean }): VNode {
  const isStale = useShownAnswers().some(({ trouble }) => trouble !== undefined);
  const ofWhole = isStale ? 'No problems were found at the last update.' : 'All is well.';
  return (
    <p class={`notice ${isWhollyRead && !isStale ? 'good' : 'plain'}`}>
      <strong>{isWhollyRead ? ofWhole : 'No problems were found in the data that could be read.'}</strong>
    </p>
  );
}

/** The answer of `berth status`. */
export function Problems({ status }: ViewProps): VNode {
  const { problems, causes, unread, notDeployed } = status;
  return (
    <>
      <Tiles status={status} />
      <UnreadParts unread={unread} />
      {problems.length === 0 && <NoProblems isWhollyRead={unread.length === 0} />}
      {causes.length > 0 && (
        <ul class="problems" aria-label="Problems">
          {causes.map(({ problem: { code, subject, message, cause, next, severity = 'warning', since }, effects }) => (
            <li key={`${code} ${JSON.stringify(subject)} ${next}`} class={severity}>
              <div>
                <SubjectLink subject={subject} />
                <p>
                  <Badge state={severity} tone={severity === 'critical' ? 'bad' : 'warn'} />
                  {since !== undefined && <span class="soft">since {clock(since)}</span>}
                </p>
              </div>
              <div>
                <p>{inLocalTime(nodeName(cause ?? message))}</p>
                {effects.map((effect) => (
                  <p key={effect.message} class="soft">
                    So: {inLocalTime(effect.message)}
                  </p>
                ))}
                <CommandLine text={next} />
              </div>
            </li>
          ))}
        </ul>
      )}
      {!hasOnlyGroups(status) && <Placement status={status} />}
      {notDeployed.length > 0 && <p class="soft">Not deployed: {notDeployed.join(', ')}.</p>}
    </>
  );
}

/** True for those who use only the node scaler. They need no pool. */
export function hasOnlyGroups({ pools, groups, unread }: BerthStatus): boolean {
  return pools.length === 0 && isWhole(unread, 'pools') && groups.length > 0;
}

function Placement({ status: { pools, backlog, unread } }: { readonly status: BerthStatus }): VNode {
  return (
    <>
      <h2>Pools</h2>
      <Table
        label="Pools"
        rows={pools}
        keyOf={({ pool }) => pool}
        empty={emptyText(
          isWhole(unread, 'pools'),
          'There are no pools. To create one, run: berth pool set NAME --create',
        )}
        columns={{
          Pool: ({ pool }) => <a href={href('nodes', { pool })}>{pool}</a>,
          Nodes: ({ nodes }) => `${number(nodes.schedulable)} of ${number(nodes.all)} accept tasks`,
          Tasks: ({ tasks }) => number(tasks),
          Reserved: ({ capacity, reserved }) => (
            <div class="meters">
              {['cpu', 'memory']
                .filter((name) => capacity[name])
                .map((name) => (
                  <Meter key={name} resource={name} capacity={capacity[name] ?? 0} reserved={reserved[name] ?? 0} />
                ))}
            </div>
          ),
          Heartbeats: ({ heartbeats }) => (heartbeats ? 'on' : 'off: a failed node stays ready'),
        }}
      />
      <h2>Backlog</h2>
      <Table
        label="Backlog"
        rows={backlog.filter(({ waiting, inFlight }) => waiting + inFlight > 0)}
        keyOf={({ queue }) => queue}
        empty={
          backlog.length === 0
            ? 'No queue was read.'
            : emptyText(isWhole(unread, 'backlog'), 'No messages are waiting in any queue.')
        }
        columns={{
          Queue: ({ queue }) => (queue === 'quarantine' ? <a href={href('quarantine')}>{queue}</a> : queue),
          Waiting: ({ waiting, parked }) => `${number(waiting)}${parked ? ' (needs attention)' : ''}`,
          'In flight': ({ inFlight }) => number(inFlight),
        }}
      />
    </>
  );
}

export function UnreadParts({ unread }: { readonly unread: readonly Unread[] }): VNode {
  return (
    <>
      {byReason(unread).map(({ what, reason }) => (
        <p key={reason} class="notice warn">
          <strong>Not read: {what}.</strong> {reason}
        </p>
      ))}
    </>
  );
}

function SubjectLink({ subject }: { readonly subject: ProblemSubject }): VNode {
  switch (subject.kind) {
    case 'pool':
      return <a href={href('nodes', { pool: subject.pool })}>Pool {subject.pool}</a>;
    case 'node':
      return <a href={href('nodes', { pool: subject.pool, node: subject.nodeId })}>Node {subject.nodeId}</a>;
    case 'service':
      return (
        <a href={href('services', { pool: subject.pool, service: subject.serviceId })}>Service {subject.serviceId}</a>
      );
    case 'group':
      return (
        <a href={href('groups', { cluster: subject.cluster, group: subject.group })}>
          {subject.group === undefined ? `Cluster ${subject.cluster}` : `Node group ${subject.group}`}
        </a>
      );
    case 'queue':
      return subject.queue === 'quarantine' ? (
        <a href={href('quarantine')}>Quarantine</a>
      ) : (
        <b>Queue {subject.queue}</b>
      );
    case 'deployment':
      return <b>Deployment</b>;
  }
}

function Tiles({ status }: { readonly status: BerthStatus }): VNode {
  const { pools, services, groups, unread } = status;
  const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
  const running = services.filter(({ condition }) => condition === 'running' || condition === 'complete');
  const hasSizes = isWhole(unread, 'groups') && groups.every(({ size }) => size);
  const tiles = [
    [
      'nodes',
      'pools',
      sum(pools.map(({ nodes }) => nodes.all)),
      'node',
      `${number(sum(pools.map(({ nodes }) => nodes.schedulable)))} accepting tasks`,
    ],
    ['services', 'services', services.length, 'service', `${number(running.length)} running or complete`],
    ['nodes', 'pools', sum(pools.map(({ tasks }) => tasks)), 'task', `in ${counted(pools.length, 'pool')}`],
    [
      'groups',
      'groups',
      groups.length,
      'node group',
      countText(hasSizes, sum(groups.map(({ size }) => size?.active ?? 0)), 'active node'),
    ],
  ] as const;
  return (
    <div class="tiles">
      {tiles.slice(hasOnlyGroups(status) ? -1 : 0).map(([view, list, count, noun, more]) => (
        <a key={noun} href={href(view)}>
          <b>{countText(isWhole(unread, list), count, noun)}</b>{' '}
          <span class="soft">{isWhole(unread, list) ? more : 'some data was not read'}</span>
        </a>
      ))}
    </div>
  );
}
