import type { NodeDetails, NodeView } from '../../client/index.ts';
import { FREE, holderOf, volumeKey } from '../../model/claims.ts';
import { amountOf, checkOrder, TASKS_RESOURCE, UNLIMITED_TASKS } from '../../model/resources.ts';
import { slotNameOf } from '../../model/task.ts';
import { markerVolumeOf } from '../../scheduler/placement/demand.ts';
import { ageText } from '../../text.ts';
import { fields, table, time } from '../frame/table.ts';

/** Nodes as `berth node` and `berth snapshot` print them. */

interface Heard {
  readonly heardAt: number | undefined;
  readonly silent: boolean | undefined;
}

export function heartbeatText({ heardAt, silent }: Heard, now: number): string {
  const last = heardAt === undefined ? 'never' : `${ageText(now - heardAt)} ago`;
  return silent ? `${last} (silent)` : last;
}

export function nodesText<Node extends NodeView>(
  pool: string,
  nodes: readonly Node[],
  damaged: readonly string[],
  heardText?: (node: Node) => string,
): string {
  const rows = table(
    ['node', 'status', 'eligibility', 'drain', 'tasks', 'cpu free', 'memory free', ...(heardText ? ['heartbeat'] : [])],
    nodes.map((node) => [
      node.nodeId,
      node.status,
      eligibilityText(node),
      node.drain ? 'yes' : '-',
      amountOf(node.capacity, TASKS_RESOURCE) - amountOf(node.free, TASKS_RESOURCE),
      freeText(node, 'cpu'),
      freeText(node, 'memory'),
      ...(heardText ? [heardText(node)] : []),
    ]),
    `pool ${pool} has no nodes; register some with: berth node register --file FILE`,
  );
  return damaged.length === 0
    ? rows
    : `${rows}\n\nnot shown because their accounts are malformed: ${damaged.join(', ')}`;
}

function eligibilityText({ eligibility, eligibleAt }: Pick<NodeView, 'eligibility' | 'eligibleAt'>): string {
  return eligibleAt === undefined ? eligibility : `${eligibility} until ${time(eligibleAt)}`;
}

function freeText({ free, capacity }: Pick<NodeView, 'free' | 'capacity'>, name: string): string {
  const of = amountOf(capacity, name);
  return name === TASKS_RESOURCE && of === UNLIMITED_TASKS ? 'no limit' : `${amountOf(free, name)} of ${of}`;
}

export function detailsText(
  { account, schedulable, profile, events, rejections, tasks }: NodeDetails,
  heard: string,
  avoided?: string,
): string {
  const { claims, sharers, withdrawn, capacity, free } = account;
  const names = checkOrder(new Set([...Object.keys(capacity), ...Object.keys(free)]));
  const known = new Map(tasks.map((task) => [holderOf(task), `${task.taskId} (${slotNameOf(task)})`]));
  const named = (holder: string) => known.get(holder) ?? holder;
  const held = [...claims].filter(([, holder]) => holder !== FREE).map(([key, holder]) => [key, named(holder)]);
  const markers = new Set(tasks.map(({ serviceId }) => volumeKey(markerVolumeOf(serviceId))));
  const shared = [...sharers]
    .filter(([key]) => !markers.has(key))
    .map(([key, ids]) => [key, [...ids].map(named).sort().join(', ')]);
  const { times, threshold, windowSeconds, enabled, marksLeft } = rejections;
  const labels = Object.entries(profile.labels).map(([name, value]) => `${name}=${value}`);
  const window = `${times.length} of ${threshold} in ${windowSeconds} s; the pool can make ${marksLeft.toFixed(1)} more nodes ineligible now`;
  return [
    fields([
      ['node', account.nodeId],
      ['machine', account.machine ?? 'not set (machineId), so the machine could also join other pools'],
      ['status', account.status],
      ['eligibility', eligibilityText(account)],
      ['drain', account.drain ? 'yes' : 'no'],
      ['takes new tasks', schedulable ? 'yes' : 'no'],
      ['avoided', avoided ?? 'no'],
      ['heartbeat', heard],
      ['registered', time(profile.registeredAt)],
      ['last changed by', `commit ${account.index}`],
      ['labels', labels.join(', ') || '-'],
      ['not claimable', [...withdrawn].join(', ') || '-'],
    ]),
    section(
      'free',
      table(
        ['resource', 'free'],
        names.map((name) => [name, freeText(account, name)]),
        'nothing',
      ),
    ),
    section('claimed', table(['claim', 'task'], [...held, ...shared] as string[][], 'nothing')),
    section(
      'recent rejections',
      enabled
        ? [window, ...times.map((at) => time(at))].join('\n')
        : "not counted: the pool's rejection tracker is off",
    ),
    section(
      'events',
      table(
        ['time', 'event'],
        events.map(({ at, message }) => [time(at), message]),
        'none',
      ),
    ),
    section(
      'tasks',
      table(
        ['task', 'service', 'slot', 'state', 'desired', 'since', 'holds'],
        tasks.map((task) => [
          task.taskId,
          task.serviceId,
          task.slot ?? '-',
          task.state,
          task.desiredState,
          time(task.appliedAt),
          task.released ? 'nothing' : amountsText(task.resources),
        ]),
        'none',
      ),
    ),
  ].join('\n\n');
}

function amountsText(resources: Readonly<Record<string, number>>): string {
  const names = checkOrder(Object.keys(resources));
  return names.map((name) => `${name} ${resources[name]}`).join(', ') || 'a place';
}

function section(title: string, content: string): string {
  return `${title.toUpperCase()}\n${content}`;
}
