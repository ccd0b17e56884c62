import type { VNode } from 'preact';
import type { TaskSummary } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { counted, inLocalTime, matches } from '../format.ts';
import { problemsOfGroup } from '../group-problems.ts';
import { isMatch, stateOf } from '../node-sections.ts';
import { Badge, Loaded, NodeLink, TaskBadge, TaskLink } from '../parts/basics.tsx';
import { Table } from '../parts/table.tsx';
import { href } from '../route.ts';
import { emptyText, isWhole } from '../unread.ts';
import { ServiceTable } from './services.tsx';
import type { ViewProps } from './view.ts';

/** The nodes of so many pools are searched. */
const MOST_POOLS = 20;

/**
 * Services, node groups and nodes by their names, states and labels, and tasks by their ids. A slot finds its service, and
 * one without a service, such as `@n1`, finds its node and its tasks.
 */
export function Search({ status, query: { q = '' } }: ViewProps): VNode {
  const { services, groups, pools, problems, unread } = status;
  const name = q.replace(/(?<=\S)[#@]\S*/g, '');
  const [, slotNode] = /^@(\S+)$/.exec(q.trim()) ?? [];
  return (
    <>
      <p>
        What matches <b>{q || 'anything'}</b>. Messages and deleted tasks can be found in the{' '}
        <a href={href('events', { q, hours: '168' })}>events of the last week</a>.
      </p>
      <h2>Services</h2>
      <ServiceTable
        services={services.filter(({ serviceId, condition, pool }) => matches(name, serviceId, condition, pool))}
        empty={emptyText(isWhole(unread, 'services'), 'No service matches.')}
      />
      {pools.length > 0 && q.trim() && slotNode === undefined && <TasksFound id={q.trim()} />}
      <h2>Node groups</h2>
      <Table
        label="Node groups"
        rows={groups.filter(({ group, cluster, state, drains }) =>
          matches(q, group, cluster, state, ...drains.map(({ node }) => node)),
        )}
        keyOf={({ cluster, group }) => `${cluster} ${group}`}
        empty={emptyText(isWhole(unread, 'groups'), 'No node group matches.')}
        columns={{
          'Node group': ({ cluster, group }) => <a href={href('groups', { cluster, group })}>{group}</a>,
          Cluster: ({ cluster }) => cluster,
          State: (group) => (
            <>
              {group.state}
              {problemsOfGroup(group, problems).map((text) => (
                <p key={text} class="notice bad">
                  {inLocalTime(text)}
                </p>
              ))}
            </>
          ),
        }}
      />
      {groups.length > 0 && (
        <p class="soft">The machines of a Kubernetes node group are not searched unless they drain.</p>
      )}
      {pools.slice(0, MOST_POOLS).map(({ pool }) => (
        <NodesFound key={pool} pool={pool} search={slotNode ?? q} slotNode={slotNode} />
      ))}
      {pools.length > MOST_POOLS && (
        <p class="soft">
          The nodes of {counted(pools.length - MOST_POOLS, 'more pool')} are not searched: filter them under Nodes.
        </p>
      )}
    </>
  );
}

function TasksFound({ id }: { readonly id: string }): VNode {
  const found = useAnswer('foundTasks', { id });
  return (
    <>
      <h2>Tasks</h2>
      <Loaded answer={found}>
        {({ tasks, more, cut }) => (
          <>
            <TaskTable label="Tasks" tasks={tasks} empty={emptyText(!cut, "No task's id begins with this.")} />
            {more && (
              <p class="soft">
                {cut ? 'Too many tasks are stored to search them all.' : 'More tasks match. Type more of the id.'}
              </p>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

/** The tasks in the slot `@node`. */
function TasksWithoutService({ pool, node }: { readonly pool: string; readonly node: string }): VNode {
  const answer = useAnswer('tasks', { pool, node });
  const label = `Tasks without a service on ${node} of ${pool}`;
  return (
    <>
      <h3>{label}</h3>
      <Loaded answer={answer}>
        {({ tasks }) => (
          <TaskTable
            label={label}
            tasks={tasks.filter(({ serviceId }) => !serviceId)}
            empty="None is running. Search for an ended task by its id."
          />
        )}
      </Loaded>
    </>
  );
}

interface TaskTableProps {
  readonly label: string;
  readonly tasks: readonly TaskSummary[];
  readonly empty: string;
}

function TaskTable({ label, tasks, empty }: TaskTableProps): VNode {
  return (
    <Table
      label={label}
      rows={tasks}
      keyOf={({ pool, slot, taskId }) => `${pool} ${slot} ${taskId}`}
      empty={empty}
      columns={{
        Task: (task) => <TaskLink task={task} />,
        State: (task) => <TaskBadge task={task} />,
        Slot: ({ slot }) => <span class="name">{slot}</span>,
        Pool: ({ pool }) => <span class="name">{pool}</span>,
        Node: ({ pool, nodeId }) => <NodeLink pool={pool} node={nodeId} />,
      }}
    />
  );
}

interface NodesFoundProps {
  readonly pool: string;
  readonly search: string;
  /** The node whose tasks without a service are searched for, if any. */
  readonly slotNode: string | undefined;
}

function NodesFound({ pool, search, slotNode }: NodesFoundProps): VNode {
  const map = useAnswer('nodes', { pool });
  const named = map.value?.nodes.find(({ nodeId }) => nodeId === slotNode);
  return (
    <>
      <h2>Nodes of {pool}</h2>
      <Loaded answer={map}>
        {({ nodes }) => (
          <Table
            label={`Nodes of ${pool}`}
            rows={nodes.filter((node) => isMatch(node, search))}
            keyOf={({ nodeId }) => nodeId}
            empty="No node matches."
            columns={{
              Node: ({ nodeId }) => <NodeLink pool={pool} node={nodeId} />,
              State: (node) => <Badge state={stateOf(node)} />,
              Tasks: ({ tasks }) => tasks,
            }}
          />
        )}
      </Loaded>
      {named && <TasksWithoutService pool={pool} node={named.nodeId} />}
    </>
  );
}
