import type { Endpoint, FieldChange, ServiceOverview } from '../../client/index.ts';
import { clip } from '../../schema.ts';
import { shellWord } from '../../text.ts';
import { fields, table, time } from '../frame/table.ts';
import { hostAndPort } from './traefik-file.ts';

/** What a service of the scheduler is to run, for people. */

export function definitionText({ definition, template }: ServiceOverview): string {
  const { mode, replicas, constraints, restart, update, changedAt } = definition;
  const { entrypoint = [], command = [], ports = [], chosenPorts = [], mounts = [], secrets = [] } = template ?? {};
  const list = (texts: readonly string[] = []): string | undefined => texts.join(', ') || undefined;
  const protocolOf = ({ protocol }: { readonly protocol: string }): string =>
    protocol === 'tcp' ? '' : `/${protocol}`;
  const words = (all: readonly string[] = []): string | undefined =>
    clip(all.map(shellWord).join(' '), 500) || undefined;
  return fields([
    ['mode', mode.startsWith('global') ? mode : `${mode}, replicas: ${replicas}`],
    ['changed', time(changedAt)],
    ['image', template?.image],
    ['command', words([...entrypoint, ...command])],
    ['health check', words(template?.healthcheck?.command)],
    [
      'ports',
      list([
        ...ports.map((port) => `${port.published}:${port.target}${protocolOf(port)}`),
        ...chosenPorts.map((port) => `${port.target}${protocolOf(port)}`),
      ]),
    ],
    ['reservations', list(amountsOf(template?.reservations))],
    ['limits', list(amountsOf(template?.limits))],
    ['volumes', list(mounts.map(({ type, source = type, target }) => `${source}:${target}`))],
    ['variables', list(template?.environment)],
    ['secrets', list(secrets.map(({ name }) => name))],
    ['configs', list(template?.configs)],
    ['role', template?.role],
    ['constraints', list(constraints.map(({ key, is, value }) => `${key} ${is} ${value}`))],
    [
      'restart',
      `${restart.condition}${restart.maxAttempts > 0 ? `, up to ${restart.maxAttempts} times in a row` : ''}`,
    ],
    ['update', `${update.order}, ${update.parallelism || 'all'} at a time, ${update.failureAction} on failure`],
  ]);
}

function amountsOf(amounts: Readonly<Record<string, number | undefined>> = {}): string[] {
  return Object.entries(amounts).flatMap(([name, amount]) => {
    if (amount === undefined) return [];
    return name === 'cpu' ? `${amount / 1000} CPU` : `${amount}${name === 'memory' ? ' MiB of' : ''} ${name}`;
  });
}

export function endpointsTable(endpoints: readonly Endpoint[], none: string): string {
  const rows = endpoints.map((one) => [hostAndPort(one), `${one.target}/${one.protocol}`, one.slot, one.nodeId]);
  return table(['endpoint', 'target', 'slot', 'node'], rows, none);
}

export function releasesText({ releases, rollback }: ServiceOverview): string {
  const rows = releases.map(({ role, template, image = '-', digest = '-' }) => [
    role,
    template.slice(0, 12),
    image,
    digest,
  ]);
  return `${table(['release', 'template', 'image', 'digest'], rows, '')}\n\n${rollbackText(rollback)}`;
}

function rollbackText(changes: ServiceOverview['rollback']): string {
  if (!changes) return 'There is no earlier release to roll back to.';
  if (changes.length === 0) return 'A rollback would restore a release with the same settings.';
  return ['A rollback would change:', ...changes.map((change) => `  ${fieldText(change)}`)].join('\n');
}

export function fieldText({ path, change, from, to }: FieldChange): string {
  if (path === 'template.forced') return 'forced';
  const values = [from, to].map((value) => clip(value ?? 'none', 200)).join(' -> ');
  return `${path.replace(/^template\./, '')}: ${(from ?? to) === undefined ? change : values}`;
}
