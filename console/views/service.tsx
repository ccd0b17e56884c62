import type { VNode } from 'preact';
import type { ServiceDetails, ServiceSummary, SlotDetails } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { counted, duration, inLocalTime, matches, number, taskState } from '../format.ts';
import { Ago, Badge, Disclosure, Filter, Loaded, NodeLink, TaskBadge, TaskLink } from '../parts/basics.tsx';
import { Table } from '../parts/table.tsx';
import { Rejections, Why } from '../parts/why.tsx';
import { presentOf } from '../present-task.ts';
import { href } from '../route.ts';
import { Overview } from './service-overview.tsx';

interface ServiceProps {
  readonly pool: string;
  readonly service: string;
  readonly search: string | undefined;
}

/** A service with its rollout, and its slots with their reasons. */
export function Service({ pool, service, search }: ServiceProps): VNode {
  const details = useAnswer('service', { pool, service });
  const isWell = ['running', 'complete', undefined].includes(details.value?.condition);
  const why = useAnswer('whyService', isWell ? undefined : { pool, service });
  return (
    <Loaded answer={details}>
      {(value) => (
        <>
          <section class="card">
            <h2>
              {service} <Badge state={value.condition} />
            </h2>
            {(isWell || !why.value) && <p>{inLocalTime(value.summary)}</p>}
            <Progress service={value} />
            <Rollout service={value} />
            <p class="soft">
              In pool <a href={href('nodes', { pool, service })}>{pool}</a>, placed by{' '}
              {value.placedBy === 'scheduler' ? 'the scheduler' : 'a worker'}. See its{' '}
              <a href={href('events', { pool, service })}>events</a>.
            </p>
          </section>
          {!isWell && <Loaded answer={why}>{(answer) => <Why why={answer} />}</Loaded>}
          <h2>Slots</h2>
          <div class="controls">
            <Filter value={search} hint="slot, node or state" />
          </div>
          <Slots
            slots={value.slots.filter(({ slot, reason, tasks }) => {
              const present = presentOf(tasks);
              const names = tasks.flatMap((task) => [task.nodeId, task.taskId]);
              return matches(search, slot, reason, present && taskState(present), ...names);
            })}
          />
          {value.placedBy === 'scheduler' && <Overview pool={pool} service={service} />}
          {why.value && why.value.rejections.length > 0 && (
            <>
              <h2>Rejections</h2>
              <Rejections why={why.value} />
            </>
          )}
        </>
      )}
    </Loaded>
  );
}

/** The share of the slots that run. */
export function Progress({ service: { states, running, desired } }: { readonly service: ServiceSummary }): VNode {
  const all = Math.max(1, running, desired ?? Object.values(states).reduce((sum, count) => sum + count, 0));
  return <span class="bar">{running > 0 && <i class="good" style={{ width: `${(100 * running) / all}%` }} />}</span>;
}

function Rollout({ service: { states, desired, updated } }: { readonly service: ServiceDetails }): VNode {
  const parts = Object.entries(states).map(([state, count]) => `${number(count)} ${state}`);
  const rollout =
    desired === undefined || updated === undefined ? [] : [`${number(updated)} of ${number(desired)} up to date`];
  return <p>{[...parts, ...rollout].join(' · ')}</p>;
}

function Slots({ slots }: { readonly slots: readonly SlotDetails[] }): VNode {
  return (
    <Table
      label="Slots"
      rows={slots.map((slot) => ({ ...slot, task: presentOf(slot.tasks) }))}
      keyOf={({ slot }) => slot}
      empty="No slot matches."
      columns={{
        Slot: ({ slot, task }) => <b class="name">{task ? <TaskLink task={task} text={slot} /> : slot}</b>,
        State: ({ task, updated }) => (
          <>
            {task ? <TaskBadge task={task} /> : <Badge state="no task" tone="warn" />}{' '}
            {task && updated === false && <Badge state="earlier template" />}
          </>
        ),
        Node: ({ task }) => task && <NodeLink pool={task.pool} node={task.nodeId} />,
        Since: ({ task }) => task && <Ago at={task.endedAt ?? task.startedAt ?? task.createdAt} />,
        Reason: ({ reason, task }) =>
          (reason && inLocalTime(reason)) ?? (task?.endedAt === undefined ? undefined : task.message),
        Tasks: ({ slot, tasks }) => tasks.length > 0 && <History slot={slot} tasks={tasks} />,
      }}
    />
  );
}

function History({ slot, tasks }: Pick<SlotDetails, 'slot' | 'tasks'>): VNode {
  return (
    <Disclosure name={slot} summary={counted(tasks.length, 'task')}>
      <ul class="lines">
        {tasks.map((task) => (
          <li key={task.taskId}>
            <span>
              <TaskBadge task={task} /> on {task.nodeId}, placed <Ago at={task.createdAt} />
              {task.startedAt !== undefined &&
                task.endedAt !== undefined &&
                `, ran for ${duration(task.endedAt - task.startedAt)}`}
            </span>
            {task.message && task.endedAt !== undefined && <span>{task.message}</span>}
            <small>
              <TaskLink task={task} />
            </small>
          </li>
        ))}
      </ul>
    </Disclosure>
  );
}
