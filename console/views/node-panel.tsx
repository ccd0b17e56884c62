import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { MapNode } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { amountsOf, byName, reservationsText } from '../format.ts';
import { resourcesOf, stateOf } from '../node-sections.ts';
import { Ago, Badge, Loaded, Meter, TaskBadge, TaskLink } from '../parts/basics.tsx';
import { Rejections, Why } from '../parts/why.tsx';
import { isFocusLost } from '../place.ts';
import { href } from '../route.ts';

interface PanelProps {
  readonly pool: string;
  readonly nodeId: string;
  /** Undefined if the map does not have it. */
  readonly node: MapNode | undefined;
  /** The address of the map without the panel. */
  readonly close: string;
}

/** When the panel of the node `chosen` closes, this takes the reader back to that node on the map. */
export function useReturnFromPanel(chosen: string | undefined, linkTo: (node: string) => string): void {
  const last = useRef<{ node?: string | undefined; y?: number | undefined }>({});
  // This is read before a new panel moves the page. It is a position on the bare map only if no panel is open.
  const y = scrollY;
  useLayoutEffect(() => {
    const before = last.current;
    last.current = { node: chosen, y: before.node === undefined ? y : undefined };
    if (chosen !== undefined || before.node === undefined || !isFocusLost()) return;
    const tile = document.querySelector<HTMLElement>(`main a[href="${CSS.escape(linkTo(before.node))}"]`);
    // Beside the map, the panel has not taken the reader anywhere.
    const isBeside = getComputedStyle(document.querySelector('.panel') ?? document.body).position === 'sticky';
    if (!isBeside && before.y !== undefined) scrollTo(0, before.y);
    tile?.focus({ preventScroll: isBeside });
  }, [chosen]);
}

/** A node with the answer of `berth why`, its tasks and its rejections. */
export function NodePanel({ pool, nodeId, node: mapped, close }: PanelProps): VNode {
  const why = useAnswer('whyNode', { pool, node: nodeId });
  // The map may have been read before the node was removed.
  const node = why.missing ? undefined : mapped;
  const tasks = useAnswer('tasks', node && { pool, node: nodeId });
  const panel = useRef<HTMLElement>(null);
  useLayoutEffect(() => panel.current?.focus(), []);
  useLayoutEffect(() => {
    const onKey = ({ key, target }: KeyboardEvent): void => {
      if (key === 'Escape' && !(target as Element).matches('input, select')) location.hash = close;
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [close]);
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
                      <li key={`${task.slot} ${task.taskId}`}>
                        <span>
                          {task.serviceId && (
                            <a href={href('services', { pool, service: task.serviceId })}>{task.slot}</a>
                          )}{' '}
                          <TaskBadge task={task} />{' '}
                          <small class="soft">{reservationsText(task, amountsOf(task))}</small>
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
