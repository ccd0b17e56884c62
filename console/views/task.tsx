import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TaskSummary } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { clock, duration, exactAmount, reservationsText, resourceName } from '../format.ts';
import { Facts, Loaded, NodeLink, TaskBadge } from '../parts/basics.tsx';
import { href } from '../route.ts';
import { unreadOf } from '../unread.ts';
import { UnreadParts } from './problems.tsx';
import type { ViewProps } from './view.ts';

/** The answer of `berth task show`, with what the task printed if it has failed. */
export function Task({ query: { pool, service, slot, task: id } }: ViewProps): VNode {
  if (pool !== undefined && id !== undefined) return <NamedTask pool={pool} service={service} slot={slot} id={id} />;
  return (
    <p class="empty">
      The address must name a task and its pool. To find a task, <a href={href('search', { q: id })}>search</a> for its
      id.
    </p>
  );
}

interface TaskAddress {
  readonly pool: string;
  readonly service: string | undefined;
  /** Tasks in different slots may have the same id. */
  readonly slot: string | undefined;
  readonly id: string;
}

function NamedTask({ pool, service, slot, id }: TaskAddress): VNode {
  const details = useAnswer('service', service === undefined ? undefined : { pool, service });
  // Only a search finds a task that has no service.
  const found = useAnswer('foundTasks', service === undefined ? { id } : undefined);
  const among = (tasks: readonly TaskSummary[], isCut = false): VNode => {
    const task = tasks.find((one) => one.pool === pool && one.taskId === id && one.slot === (slot ?? one.slot));
    if (task) return <Found key={`${task.slot} ${id}`} task={task} />;
    if (isCut) return <p class="empty">Too many tasks are stored to find this one.</p>;
    return (
      <p class="empty">
        Task {id} no longer exists, or the address is wrong. Old tasks are deleted, but{' '}
        <a href={href('events', { pool, service: slot, task: id, hours: '168' })}>its events</a> may still be there.
      </p>
    );
  };
  if (service === undefined) return <Loaded answer={found}>{({ tasks, cut }) => among(tasks, cut)}</Loaded>;
  return <Loaded answer={details}>{({ slots }) => among(slots.flatMap(({ tasks }) => tasks))}</Loaded>;
}

function Found({ task }: { readonly task: TaskSummary }): VNode {
  const { pool, serviceId, slot, taskId, nodeId, desiredState, resources, createdAt, startedAt, endedAt } = task;
  const reserved = Object.entries(resources).map(
    ([name, value]) => `${resourceName(name)} ${exactAmount(name, value)}`,
  );
  const ranFor = startedAt === undefined || endedAt === undefined ? '' : `, after ${duration(endedAt - startedAt)}`;
  return (
    <>
      <section class="card">
        <h2>
          {serviceId ? slot : taskId} <TaskBadge task={task} />
        </h2>
        {task.message && <p>{task.message}</p>}
        <p class="soft">
          A task of{' '}
          {serviceId ? <a href={href('services', { pool, service: serviceId })}>{serviceId}</a> : 'no service'}, on node{' '}
          <NodeLink pool={pool} node={nodeId} />.
        </p>
      </section>
      <Facts
        facts={[
          ['id', taskId],
          ['desired state', desiredState],
          ['reservations', reservationsText(task, reserved) || undefined],
          ['placed', clock(createdAt)],
          ['started', startedAt === undefined ? undefined : clock(startedAt)],
          ['ended', endedAt === undefined ? undefined : `${clock(endedAt)}${ranFor}`],
          ['exit code', task.exitCode?.toString()],
        ]}
      />
      {task.endedAt !== undefined && <LastLines task={task} />}
      <Payload task={task} />
    </>
  );
}

function LastLines({ task: { pool, slot, taskId, createdAt } }: { readonly task: TaskSummary }): VNode {
  const answer = useAnswer('events', { since: String(createdAt), pool, service: slot, kind: 'task-failed' });
  const lines = answer.value?.events.find((event) => event.taskId === taskId)?.lastLines;
  return (
    <>
      <UnreadParts unread={unreadOf('the last log lines', answer)} />
      {lines !== undefined && <h2>Last log lines</h2>}
      {lines !== undefined && <pre class="output">{lines}</pre>}
    </>
  );
}

/** A payload may hold secrets, so it does not reach the browser until it is asked for. */
function Payload({ task: { pool, taskId, slot } }: { readonly task: TaskSummary }): VNode {
  const [shown, setShown] = useState(false);
  const answer = useAnswer('payload', shown ? { pool, task: taskId, slot } : undefined);
  return (
    <div>
      <button type="button" class="small" onClick={() => setShown(!shown)}>
        {shown ? 'Hide' : 'Show'} payload
      </button>
      {shown && <Loaded answer={answer}>{({ payload }) => <pre>{payload || 'It has none.'}</pre>}</Loaded>}
    </div>
  );
}
