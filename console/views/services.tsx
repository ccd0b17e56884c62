import type { VNode } from 'preact';
import type { ServiceSummary } from '../../lib/client/index.ts';
import { inLocalTime, matches, number } from '../format.ts';
import { Badge, Choice, Filter } from '../parts/basics.tsx';
import { Table } from '../parts/table.tsx';
import { href } from '../route.ts';
import { emptyText, isWhole } from '../unread.ts';
import { Progress, Service } from './service.tsx';
import type { ViewProps } from './view.ts';

/** The answer of `berth service list`, or of `berth service show` if the address names a service. */
export function Services({ status, query }: ViewProps): VNode {
  const { pool = '', service, q } = query;
  if (service !== undefined && pool === '') return <PoolsOf service={service} status={status} />;
  if (service !== undefined) return <Service key={`${pool} ${service}`} pool={pool} service={service} search={q} />;
  const rows = status.services.filter(
    (one) => (pool === '' || one.pool === pool) && matches(q, one.serviceId, one.pool, one.condition, one.summary),
  );
  return (
    <>
      {status.notDeployed.includes('scheduler') && (
        <p class="notice plain">The scheduler is not deployed, so these are only the services of your own workers.</p>
      )}
      <div class="controls">
        <Choice
          label="Pool"
          name="pool"
          value={pool}
          options={[['', 'all'], ...status.pools.map((one) => [one.pool, one.pool] as const)]}
        />
        <Filter value={q} hint="name or condition" />
      </div>
      {rows.length > 0 && !isWhole(status.unread, 'services') && (
        <p class="notice warn">Some services may be missing, because some data could not be read.</p>
      )}
      <ServiceTable services={rows} empty={emptyText(isWhole(status.unread, 'services'), noneText(status, pool))} />
    </>
  );
}

function noneText({ pools, services }: ViewProps['status'], pool: string): string {
  if (pool !== '' && !pools.some((one) => one.pool === pool)) return `There is no pool ${pool}.`;
  return services.length === 0
    ? 'There are no services. To start some, run: berth apply -f compose.yaml'
    : 'No service matches.';
}

/** The services of that name in all pools. */
function PoolsOf({ service, status }: Pick<ViewProps, 'status'> & { readonly service: string }): VNode {
  return (
    <>
      <p class="notice plain">The address names the service {service}, but not its pool.</p>
      <ServiceTable
        services={status.services.filter(({ serviceId }) => serviceId === service)}
        empty={emptyText(isWhole(status.unread, 'services'), 'No pool has a service of that name.')}
      />
    </>
  );
}

export function ServiceTable({
  services,
  empty,
}: {
  readonly services: readonly ServiceSummary[];
  readonly empty: string;
}): VNode {
  return (
    <Table
      label="Services"
      rows={services}
      keyOf={({ pool, serviceId }) => `${pool} ${serviceId}`}
      empty={empty}
      columns={{
        Service: ({ pool, serviceId }) => (
          <a class="name" href={href('services', { pool, service: serviceId })}>
            {serviceId}
          </a>
        ),
        Pool: ({ pool }) => <span class="name">{pool}</span>,
        Condition: ({ condition }) => <Badge state={condition} />,
        Running: (service) => (
          <div class="meter">
            {number(service.running)}
            {service.desired !== undefined && ` of ${number(service.desired)}`}
            <Progress service={service} />
          </div>
        ),
        'Placed by': ({ placedBy }) => placedBy,
        Summary: ({ remark = '' }) => inLocalTime(remark),
      }}
    />
  );
}
