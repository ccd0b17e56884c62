import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { MapNode } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { byName, exactAmount } from '../format.ts';
import { resourcesOf, stateOf } from '../node-sections.ts';
import { Ago, Badge, Loaded, Meter, TaskBadge, TaskLink } from '../parts/basics.tsx';
import { Rejections, Why } from '../parts/why.tsx';
import { href } from '../route.ts';

interface PanelProps {
  readonly pool: string;
  readonly nodeId: string;
  /** Undefined if the map does not have it. */
  readonly node: MapNode | undefined;
  /** The address of the map without the panel. */
  readonly close: string;
}

/** A node with the answer of `berth why`, its tasks and its rejections. */
export function NodePanel({ pool, nodeId, node: mapped, close }: PanelProps): VNode {
  const why = useAnswer('whyNode', { pool, node: nodeId });
  // The map may have been read before the node was removed.
  const node = why.missing ? undefined : mapped;
  const tasks = useAnswer('tasks', node && { pool, node: nodeId });
  const panel = useRef<HTMLElement>(null);
  useEffect(() => panel.current?.focus(), []);
  return (
    <section class="card panel" aria-label={`Node ${nodeId}`} ref={panel} tabIndex={-1}>
      <a class="close" href={close}>
        Close
      </a>
      <h2>
        {nodeId} {node && <Badge state={stateOf(node)} />}
      </h2>
      <Loaded answer={why}>{(value) => <Why why={value} />}</Loaded>
      {node && (
        <>
          {resourcesOf([node]).map((name) => (
            <Meter
              key={name}
              resource={name}
              reserved={node.reserved[name] ?? 0}
              capacity={node.capacity[name] ?? 0}
              isExact
            />
          ))}
          {node.heardAt !== undefined && (
            <p>
              Last heartbeat <Ago at={node.heardAt} />
            </p>
          )}
          <p>
            {Object.entries(node.labels).map(([key, value]) => (
              <Badge key={key} state={`${key}=${value}`} />
            ))}
          </p>
          <h3>Tasks</h3>
          <Loaded answer={tasks}>
            {({ tasks: rows }) =>
              rows.length === 0 ? (
                <p class="empty">No tasks are running here.</p>
              ) : (
                <ul class="lines">
                  {rows
                    .toSorted((a, b) => byName(a.slot, b.slot) || byName(a.taskId, b.taskId))
                    .map((task) => (
                      <li key={task.taskId}>
                        <span>
                          {task.serviceId && (
                            <a href={href('services', { pool, service: task.serviceId })}>{task.slot}</a>
                          )}{' '}
                          <TaskBadge task={task} />{' '}
                          <small class="soft">
                            {['cpu', 'memory']
                              .flatMap((name) => (task.resources[name] ? exactAmount(name, task.resources[name]) : []))
                              .join(', ')}
                          </small>
                        </span>
                        <small>
                          <TaskLink task={task} />
                        </small>
                      </li>
                    ))}
                </ul>
              )
            }
          </Loaded>
        </>
      )}
      {why.value && (
        <>
          <h3>Rejections</h3>
          <Rejections why={why.value} />
        </>
      )}
    </section>
  );
}
