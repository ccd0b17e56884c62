import { Fragment, type VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { MapNode, NodeMap, TaskSummary } from '../../lib/client/index.ts';
import { useAnswer } from '../answers.ts';
import { byName, counted, number, percent, resourceName } from '../format.ts';
import {
  groupingLabels,
  isMatch,
  leftOutOfTotal,
  NODE_STATES,
  resourcesOf,
  sectionsOf,
  stateOf,
  total,
} from '../node-sections.ts';
import { Choice, Filter, Loaded, Meter, toneOf } from '../parts/basics.tsx';
import { change, href, type Query } from '../route.ts';
import { emptyText, isWhole, unreadOf } from '../unread.ts';
import { NodePanel, useReturnFromPanel } from './node-panel.tsx';
import { MoreResources, NodeCard, NodeCell, type Palette } from './node-tiles.tsx';
import { UnreadParts } from './problems.tsx';
import type { ViewProps } from './view.ts';

/** Up to so many nodes each has a card with its tasks. More are drawn as cells. */
const MOST_CARDS = 120;
/** Up to so many tasks of a pool are read to colour the cards by service. */
const MOST_TASKS = 1_500;
/** The totals have a bar for so many resources. */
const MOST_TOTALS = 8;
/** Colours for services that the style sheet has. */
const COLOURS = 8;
/** Stands in the address for the tasks without a service. No service can have this name. */
const NO_SERVICE = '@';

/** The map of a pool's nodes by what is reserved. */
export function Nodes({ status, query }: ViewProps): VNode {
  const subject = query.node === undefined ? query.service && `service ${query.service}` : `node ${query.node}`;
  if (query.pool !== undefined || !subject || status.pools.length < 2) return <NodesOfPool {...{ status, query }} />;
  return (
    <p class="notice plain">
      The address names the {subject}, but not its pool. Look in{' '}
      {status.pools.map(({ pool }, at) => (
        <Fragment key={pool}>
          {at > 0 && ', '}
          <a href={href('nodes', { ...query, pool })}>{pool}</a>
        </Fragment>
      ))}
      .
    </p>
  );
}

function NodesOfPool({ status, query }: ViewProps): VNode {
  const pool = query.pool ?? status.pools.find(({ nodes }) => nodes.all > 0)?.pool ?? status.pools[0]?.pool;
  const map = useAnswer('nodes', pool === undefined ? undefined : { pool });
  const held = map.value?.nodes.reduce((sum, { tasks }) => sum + tasks, 0) ?? 0;
  const isSmall = held > 0 && held <= MOST_TASKS && (map.value?.nodes.length ?? 0) <= MOST_CARDS;
  const tasks = useAnswer('tasks', isSmall ? { pool } : undefined);
  // The address keeps the pool that was chosen, so that the page does not change while somebody reads it.
  useLayoutEffect(() => {
    if (query.pool === undefined && pool !== undefined) change({ pool });
  }, [query.pool, pool]);
  if (pool === undefined)
    return (
      <p class="empty">
        {emptyText(
          isWhole(status.unread, 'pools'),
          "There are no pools. The node scaler's machines are listed under Node groups.",
        )}
      </p>
    );
  const pools = status.pools.map((one) => one.pool);
  const holders = tasks.value?.tasks.filter(({ released }) => !released) ?? [];
  const service = serviceOf(query);
  // The tasks of a pool that holds none are not read, and neither are those of a large one.
  const areAllKnown = (map.value !== undefined && held === 0) || tasks.value?.more === false;
  const holdsNothing = service !== undefined && areAllKnown && !holders.some(({ serviceId }) => serviceId === service);
  return (
    <>
      <UnreadParts unread={unreadOf('the tasks on the map', tasks)} />
      <Controls pool={pool} pools={pools} nodes={map.value?.nodes ?? []} query={query} />
      {holdsNothing && (
        <p class="notice plain">
          {service ? `The service ${service} holds` : 'Tasks without a service hold'} nothing on these nodes.{' '}
          <a href={href('nodes', { ...query, service: undefined })}>Show all services</a>
        </p>
      )}
      <Loaded answer={map}>{(value) => <PoolMap map={value} tasks={holders} query={{ ...query, pool }} />}</Loaded>
    </>
  );
}

/** The id of the service that the address highlights, which is empty for the tasks without one. */
function serviceOf({ service }: Query): string | undefined {
  return service === NO_SERVICE ? '' : service;
}

interface Layout {
  /** The labels by which the nodes can be grouped. */
  readonly labels: readonly string[];
  readonly by: string;
  readonly resources: readonly string[];
  /** The one that fills the cells. */
  readonly resource: string;
  readonly shown: readonly MapNode[];
  readonly asCards: boolean;
}

/** How the address wants these nodes drawn. */
function layoutOf(nodes: readonly MapNode[], query: Query): Layout {
  const labels = groupingLabels(nodes);
  const zone = labels.find((key) => /(^|[./-])zone$/.test(key));
  const resources = resourcesOf(nodes);
  const { by = zone === undefined ? 'none' : `label:${zone}`, resource = resources[0] ?? 'cpu', state, q } = query;
  const shown = nodes.filter((node) => isMatch(node, q) && (!state || stateOf(node) === state));
  return { labels, by, resources, resource, shown, asCards: shown.length <= MOST_CARDS };
}

interface ControlsProps {
  readonly pool: string;
  readonly pools: readonly string[];
  readonly nodes: readonly MapNode[];
  readonly query: Query;
}

/** They stay on the page while another pool is read, and so keep the focus. */
function Controls({ pool, pools, nodes, query }: ControlsProps): VNode {
  const { labels, by, resources, resource, asCards } = layoutOf(nodes, query);
  const { state = '', q } = query;
  const options = (values: readonly string[]) => values.map((value) => [value, value] as const);
  return (
    <div class="controls">
      <Choice
        label="Pool"
        name="pool"
        value={pool}
        options={options(pools)}
        clears={['node', 'by', 'service', 'resource']}
      />
      <Choice
        label="Group by"
        name="by"
        value={by}
        options={[['none', 'nothing'], ['state', 'state'], ...labels.map((key) => [`label:${key}`, key] as const)]}
      />
      <Choice label="State" name="state" value={state} options={[['', 'any'], ...options(NODE_STATES)]} />
      {!asCards && (
        <Choice
          label="Fill by"
          name="resource"
          value={resource}
          options={resources.map((name) => [name, resourceName(name)])}
        />
      )}
      <Filter value={q} hint="name or label=value" />
    </div>
  );
}

interface MapProps {
  readonly map: NodeMap;
  readonly tasks: readonly TaskSummary[];
  readonly query: Query;
}

function PoolMap({ map: { pool, nodes, damaged }, tasks, query }: MapProps): VNode {
  const { by, resources, resource, shown, asCards } = layoutOf(nodes, query);
  const service = serviceOf(query);
  const services = [...new Set(tasks.map(({ serviceId }) => serviceId))].sort(byName);
  const palette: Palette = (name) =>
    `s${services.indexOf(name) % COLOURS}${service !== undefined && service !== name ? ' faded' : ''}`;
  const linkTo = (node: string | undefined): string => href('nodes', { ...query, node });
  useReturnFromPanel(query.node, linkTo);
  const tile = (node: MapNode): VNode => {
    const common = { node, href: linkTo(node.nodeId), chosen: node.nodeId === query.node };
    if (!asCards) return <NodeCell key={node.nodeId} {...common} resource={resource} />;
    const own = tasks.filter(({ nodeId }) => nodeId === node.nodeId);
    return <NodeCard key={node.nodeId} {...common} tasks={own} palette={palette} />;
  };
  return (
    <>
      {damaged.length > 0 && <p class="notice bad">These nodes cannot be read: {damaged.join(', ')}.</p>}
      <div class="with-panel">
        {query.node === undefined ? (
          <Totals nodes={shown} of={nodes.length} resources={resources} />
        ) : (
          <NodePanel
            key={query.node}
            pool={pool}
            nodeId={query.node}
            node={nodes.find(({ nodeId }) => nodeId === query.node)}
            close={linkTo(undefined)}
          />
        )}
        <div>
          {asCards && services.length > 0 && (
            <fieldset class="legend" aria-label="Services to highlight">
              {services.map((name) => (
                <button
                  key={name}
                  type="button"
                  aria-pressed={name === service}
                  onClick={() => change({ service: name === service ? '' : name || NO_SERVICE })}
                >
                  <i class={palette(name)} /> {name || 'no service'}
                </button>
              ))}
            </fieldset>
          )}
          {!asCards && (
            <p class="soft">
              Each cell is a node, filled by its reserved {resourceName(resource)}. Filter down to {MOST_CARDS} nodes to
              see their names.
            </p>
          )}
          {shown.length === 0 && (
            <p class="empty">
              {nodes.length === 0
                ? `The pool has no nodes. To add this machine, run: berth agent --pool ${pool}`
                : 'No node matches.'}
            </p>
          )}
          {sectionsOf(shown, by).map(([title, members]) => (
            <section key={title}>
              <h2>
                {title} <span class="soft">{sectionText(members, resources.slice(0, 2))}</span>
              </h2>
              <div class={asCards ? 'node-cards' : 'node-cells'}>{members.map(tile)}</div>
            </section>
          ))}
        </div>
      </div>
    </>
  );
}

function sectionText(nodes: readonly MapNode[], resources: readonly string[]): string {
  const shares = resources.map((name) => {
    const share = total(nodes, 'reserved', name) / (total(nodes, 'capacity', name) || 1);
    return `${resourceName(name)} ${percent(share)} %`;
  });
  const leftOut = shares.length > 0 && leftOutOfTotal(nodes);
  const text = [
    counted(nodes.length, 'node'),
    counted(
      nodes.reduce((sum, { tasks }) => sum + tasks, 0),
      'task',
    ),
    ...shares,
  ].join(' · ');
  return leftOut ? `${text} (the percentages leave out ${leftOut})` : text;
}

interface TotalsProps {
  readonly nodes: readonly MapNode[];
  readonly of: number;
  readonly resources: readonly string[];
}

function Totals({ nodes, of, resources }: TotalsProps): VNode {
  const leftOut = leftOutOfTotal(nodes);
  return (
    <section class="card panel" aria-label="Totals">
      <h2>{nodes.length === of ? counted(of, 'node') : `${number(nodes.length)} of ${counted(of, 'node')}`}</h2>
      <p>
        {sectionsOf(nodes, 'state').map(([state, { length }]) => (
          <span key={state} class={`badge ${toneOf(state)}`}>
            {number(length)} {state}
          </span>
        ))}
      </p>
      {resources.slice(0, MOST_TOTALS).map((name) => (
        <Meter
          key={name}
          resource={name}
          reserved={total(nodes, 'reserved', name)}
          capacity={total(nodes, 'capacity', name)}
        />
      ))}
      <MoreResources names={resources.slice(MOST_TOTALS)} />
      {leftOut && <p class="soft">The totals leave out {leftOut}.</p>}
      <p class="soft">These are reservations, not actual usage. Select a node to see its tasks and rejections.</p>
    </section>
  );
}
