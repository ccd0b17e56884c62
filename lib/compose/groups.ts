import {
  type Call,
  mayBeGrouped,
  updatesOnSpareNode,
  volumesOf,
  withColocations,
} from '../client/services/colocation.ts';
import type { ScheduledService } from '../client/services/spec.ts';
import { groupBy } from '../group-by.ts';
import { groupKeyOf } from '../model/colocation.ts';
import { isLoopback } from '../model/service-names.ts';
import { clip } from '../schema.ts';
import type { NamedService } from './dependencies.ts';
import { hasConstraintsOf, type LocalServer } from './siblings.ts';

/** Decides which services of a file need one machine. */

export interface Grouped {
  readonly services: readonly ScheduledService[];
  /** One line for each group, with its reasons. */
  readonly groups: readonly string[];
}

/** `together` is the file's own word. Without it, Berth guesses from the calls that could not cross nodes. */
export function groupServices(
  named: readonly NamedService[],
  locals: readonly LocalServer[],
  together: boolean | undefined,
): Grouped {
  const all = named.map(({ service }) => service);
  if (together) for (const one of named) refuseSpareNode(one);
  const calls = together === undefined ? locals.filter(isLikelyCall) : [];
  const callers = new Set(calls.filter(({ server }) => server.replicas <= 1).map(({ client }) => client.serviceId));
  const services = withColocations(all, { calls, together: together ? all : [] }).map((one) =>
    one.colocation && callers.has(one.serviceId) ? { ...one, callsGroup: true } : one,
  );
  const members = services.filter(({ colocation }) => colocation);
  const groups = [...groupBy(members, ({ colocation }) => groupKeyOf(colocation)).values()].map((group) => {
    const names = group.map(({ serviceId }) => serviceId).sort();
    const reasons = together ? 'the file says so' : reasonsOf(group, calls).join(', ');
    return `${clip(names.join(', '), 300)} need one node, because ${clip(reasons, 300)}`;
  });
  return { services, groups };
}

function refuseSpareNode({ service, field }: NamedService): void {
  if (!mayBeGrouped(service) || !updatesOnSpareNode(service)) return;
  const order = field.at('deploy').at('update_config').at('order');
  order.refuse('with `together: true`, the old task holds its ports on the same node: use stop-first');
}

/** Different constraints are the user's way to keep two services apart. */
function isLikelyCall({ client, server, isNamed, isAwaited }: LocalServer): boolean {
  const isCall = isNamed || (isAwaited && !mayOnlyOrder(server, client));
  return isCall && hasConstraintsOf(client, server) && hasConstraintsOf(server, client);
}

/** True if a `depends_on` has another likely purpose than a call: it awaits a migration, the same program, or a public server. */
function mayOnlyOrder({ template, restart }: ScheduledService, client: ScheduledService): boolean {
  const isPublic = template.chosenPorts?.length || template.ports.some(({ hostIp = '' }) => !isLoopback(hostIp));
  return Boolean(isPublic) || restart.condition === 'none' || template.image === client.template.image;
}

function reasonsOf(group: readonly ScheduledService[], calls: readonly Call<ScheduledService>[]): string[] {
  const names = new Set(group.map(({ serviceId }) => serviceId));
  const shared = [...groupBy(group.flatMap(volumesOf), (name) => name)].filter(([, { length }]) => length > 1);
  const links = calls.filter(({ client, server }) => names.has(client.serviceId) && names.has(server.serviceId));
  return [
    ...shared.map(([name]) => `the volume ${name} is shared`),
    ...links.map((one) => `${one.client.serviceId} ${one.isNamed ? 'calls' : 'depends on'} ${one.server.serviceId}`),
  ];
}
