import type { VNode } from 'preact';
import type { MapNode, TaskSummary } from '../../lib/client/index.ts';
import { amount, byName, counted, nodeName, percent, resourceName } from '../format.ts';
import { barOf, resourcesOf, shareOf, stateOf } from '../node-sections.ts';
import { Badge, toneOf } from '../parts/basics.tsx';

/** A card has a bar for so many resources. The node's panel has them all. */
const MOST_BARS = 3;

/** The classes that colour the tasks of a service. */
export type Palette = (service: string) => string;

interface TileProps {
  readonly node: MapNode;
  readonly href: string;
  readonly chosen: boolean;
}

interface CardProps extends TileProps {
  /** Those that the node holds. Empty if they were not read. */
  readonly tasks: readonly TaskSummary[];
  readonly palette: Palette;
}

/** A node with a bar for each resource, in which each task has its part. */
export function NodeCard({ node, href, chosen, tasks, palette }: CardProps): VNode {
  const state = stateOf(node);
  const names = resourcesOf([node]);
  const ordered = tasks.toSorted((a, b) => byName(a.slot, b.slot) || byName(a.taskId, b.taskId));
  const unreserved = ordered.filter(({ resources }) => !Object.values(resources).some(Boolean));
  return (
    <a class={`node-card ${toneOf(state)}${node.tasks === 0 ? ' unused' : ''}`} href={href} aria-current={chosen}>
      <span class="head">
        <b title={node.nodeId}>{nodeName(node.nodeId)}</b>
        {state !== 'ready' && <Badge state={state} />}
        <span class="soft">{counted(node.tasks, 'task')}</span>
      </span>
      {names.slice(0, MOST_BARS).map((name) => {
        const [capacity = 0, reserved = 0] = [node.capacity[name], node.reserved[name]];
        const { parts, rest } = barOf(node, name, ordered);
        const width = (value = 0) => ({ width: `${(100 * value) / Math.max(1, capacity, reserved)}%` });
        return (
          <span key={name} class="meter">
            <span>{resourceName(name)}</span>
            <span class="soft">{amount(name, reserved, capacity)}</span>
            <span class="bar">
              {parts.map(({ taskId, serviceId, slot, resources }) => (
                <i
                  key={`${slot} ${taskId}`}
                  class={palette(serviceId)}
                  style={width(resources[name])}
                  title={`${slot}: ${amount(name, resources[name] ?? 0)}`}
                />
              ))}
              {rest > 0 && <i class={tasks.length > 0 ? 'plain' : ''} style={width(rest)} />}
            </span>
          </span>
        );
      })}
      <MoreResources names={names.slice(MOST_BARS)} />
      {unreserved.length > 0 && (
        <span class="unreserved soft">
          {unreserved.map(({ taskId, serviceId, slot }) => (
            <i key={`${slot} ${taskId}`} class={palette(serviceId)} title={slot} />
          ))}
          {unreserved.length} without a reservation
        </span>
      )}
    </a>
  );
}

/** Says how many resources have no bar. */
export function MoreResources({ names }: { readonly names: readonly string[] }): VNode | null {
  if (names.length === 0) return null;
  return (
    <span class="soft" title={names.map(resourceName).join(', ')}>
      and {counted(names.length, 'more resource')}
    </span>
  );
}

/** A node of a large pool. One that is not ready has the first letters of its state, and not only a colour. */
export function NodeCell({ node, href, chosen, resource }: TileProps & { readonly resource: string }): VNode {
  const state = stateOf(node);
  const filled = percent(shareOf(node, resource));
  const text = `${node.nodeId}: ${state}, ${counted(node.tasks, 'task')}, ${resourceName(resource)} ${filled} %`;
  return (
    <a
      class={`node-cell ${toneOf(state)}`}
      href={href}
      aria-current={chosen}
      title={text}
      data-mark={state === 'ready' ? '' : state.slice(0, 2)}
      style={{ '--filled': `${filled}%` }}
    >
      <span class="unseen">{text}</span>
    </a>
  );
}
