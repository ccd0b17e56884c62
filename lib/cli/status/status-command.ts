import type { Command } from 'commander';
import type { BerthStatus, GroupSummary, PoolSummary, QueueBacklog } from '../../client/index.ts';
import { describeTarget } from '../../model/group-target.ts';
import { problemGroupsOf } from '../../model/problem-groups.ts';
import { oneLine } from '../../schema.ts';
import { ageText, countedNoun, statusWithPrefix } from '../../text.ts';
import { type Cli, commandOf } from '../frame/context.ts';
import { EXIT, type ExitStatus } from '../frame/io.ts';
import type { PoolOptions } from '../frame/pool-choice.ts';
import { table } from '../frame/table.ts';
import { servicesTable, unreadLines } from '../service/service-show.ts';

/** `berth status`. */
export function statusCommand(cli: Cli): Command {
  return commandOf('status', 'show overall health: problems first, then pools, backlog, services and node groups')
    .option('--pool <pool>', 'show only the nodes and services of this pool (default: all pools)')
    .action((options: PoolOptions) =>
      cli.run(
        options,
        async ({ berth, print }) => {
          const status = statusWithPrefix(await berth.status({ pool: options.pool }), options.prefix);
          print(status, () => statusText(status));
          return exitOf(status);
        },
        'whole',
      ),
    );
}

function exitOf({ problems, unread }: BerthStatus): ExitStatus {
  if (problems.length > 0) return EXIT.no;
  return unread.every(({ cut }) => cut) ? EXIT.done : EXIT.failed;
}

function verdictOf({ problems, unread }: BerthStatus): string {
  if (problems.length === 0)
    return unread.length === 0 ? 'All is well.' : 'No problems were found, but not everything could be read.';
  const lines = problemGroupsOf(problems).map(({ problem: { message, next }, effects }) =>
    [
      `  ${oneLine(message, 1_000)}`,
      ...effects.map((one) => `    so: ${oneLine(one.message, 300)}`),
      `    next: ${next}`,
    ].join('\n'),
  );
  return [`${countedNoun(lines.length, 'problem')}:`, ...lines].join('\n');
}

/** Services that get a row. Those that are in trouble have a line among the problems. */
const SERVICE_ROWS = 40;

function statusText(status: BerthStatus): string {
  const { pools, backlog, services, groups, notDeployed, unread, at } = status;
  const ofPools = unread.find(({ kind }) => kind === 'pools');
  if (ofPools && status.problems.length + backlog.length + groups.length === 0) {
    const isLocal = /ECONNREFUSED (127\.|::1)/.test(ofPools.reason);
    const advice = isLocal ? ': check the endpoint, and that the local engine is running (berth up)' : '';
    return `Berth cannot be reached: ${ofPools.reason.replace(/^\w+Error: /, '')}${advice}`;
  }
  const others = services.length - SERVICE_ROWS;
  const isKnownEmpty = unread.length === 0 && !notDeployed.includes('plan applier');
  return [
    verdictOf(status),
    unreadLines(unread).join('\n'),
    poolsTable(pools, isKnownEmpty ? 'There are no pools yet. To create one, run: berth pool set NAME --create' : ''),
    backlogLine(backlog),
    servicesTable(services.slice(0, SERVICE_ROWS)) + (others > 0 ? `\nand ${others} more: berth service list` : ''),
    groupsText(groups, at),
    notDeployed.length === 0 ? '' : `not deployed: ${notDeployed.join(', ')}`,
  ]
    .filter(Boolean)
    .join('\n\n');
}

function poolsTable(pools: readonly PoolSummary[], none: string): string {
  const share = ({ capacity, reserved }: PoolSummary, name: string) => {
    const of = capacity[name];
    return of ? { number: `${Math.round((100 * (reserved[name] ?? 0)) / of)} %` } : '-';
  };
  return table(
    [
      'pool',
      'nodes',
      'take tasks',
      'ineligible',
      'draining',
      'down',
      'tasks',
      'cpu reserved',
      'memory reserved',
      'heartbeats',
    ],
    pools.map((one) => {
      const { all, schedulable, ineligible, draining, down } = one.nodes;
      const shares = [share(one, 'cpu'), share(one, 'memory')];
      return [
        one.pool,
        all,
        schedulable,
        ineligible,
        draining,
        down,
        one.tasks,
        ...shares,
        one.heartbeats ? 'on' : 'off',
      ];
    }),
    none,
  );
}

function backlogLine(backlog: readonly QueueBacklog[]): string {
  const shown = backlog.filter(({ parked, waiting, inFlight }) => !parked || waiting + inFlight > 0);
  return shown.length === 0
    ? ''
    : `backlog: ${shown.map((one) => `${one.queue} ${one.waiting + one.inFlight}`).join(', ')}`;
}

/** Drains of one group that get a line. */
const DRAIN_LINES = 3;

function groupsText(groups: readonly GroupSummary[], now: number): string {
  const rows = groups.map(({ cluster, group, provider, size, state, paused, lastTick }) => [
    group,
    cluster,
    size ? { number: describeTarget(size.target, provider) } : '-',
    ...[size?.active, size?.pending, size?.draining].map((count) => count ?? '-'),
    paused && state !== 'Paused' ? `${state}, paused` : state,
    lastTick === undefined ? '-' : `${ageText(now - lastTick)} ago`,
  ]);
  const drains = groups.flatMap(({ group, drains: all }) => {
    const lines = all.slice(0, DRAIN_LINES).map(({ node, since, heldBy }) => {
      const age = since === undefined ? '' : ` for ${ageText(now - since)}`;
      const waits = heldBy === 'nothing' ? '' : `; it is waiting: ${heldBy}`;
      return oneLine(`${group}: ${node} has been draining${age}${waits}`, 500);
    });
    return all.length > DRAIN_LINES ? [...lines, `${group}: more nodes are draining: berth scaler status`] : lines;
  });
  const minimums = groups.flatMap(({ group, keptAwake }) => {
    if (keptAwake === undefined) return [];
    const { minimum, replicas } = keptAwake;
    return `${group}: the group's minimum size keeps ${countedNoun(minimum, 'node')} running when its timetable asks for ${replicas}`;
  });
  const kept = groups.flatMap(({ group, keptByPods }) => (keptByPods ? oneLine(`${group}: ${keptByPods}`, 3_000) : []));
  const head = ['node group', 'cluster', 'target', 'active', 'pending', 'draining', 'state', 'last tick'];
  return [table(head, rows, ''), ...minimums, ...kept, ...drains].join('\n');
}
