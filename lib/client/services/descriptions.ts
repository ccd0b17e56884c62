import type { Definition } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import { amountText } from '../../scheduler/placement/room.ts';
import { clip } from '../../schema.ts';
import { shellWord } from '../../text.ts';
import { isoTime } from '../../time.ts';
import type { FieldChange } from './difference.ts';

/** A service and its changes in words. Variables and configs have only their names, because people put passwords into them. */

export type Fact = readonly [name: string, text: string];

export function factsOf(definition: Definition, template: Template | undefined): Fact[] {
  const { mode, replicas, constraints, restart, update, changedAt } = definition;
  const { entrypoint = [], command = [], ports = [], chosenPorts = [], mounts = [], secrets = [] } = template ?? {};
  const list = (texts: readonly string[] = []): string | undefined => texts.join(', ') || undefined;
  const protocolOf = ({ protocol }: { readonly protocol: string }): string =>
    protocol === 'tcp' ? '' : `/${protocol}`;
  const words = (all: readonly string[] = []): string | undefined =>
    clip(all.map(shellWord).join(' '), 500) || undefined;
  const all: [string, string | undefined][] = [
    ['mode', mode.startsWith('global') ? mode : `${mode}, replicas: ${replicas}`],
    ['changed', isoTime(changedAt).replace(/\.\d+/, '')],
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
    ['variables', list(Object.keys(template?.environment ?? {}))],
    ['secrets', list(secrets.map(({ name }) => name))],
    ['configs', list(template?.configs.map(({ target }) => target))],
    ['role', template?.role],
    ['constraints', list(constraints.map(({ key, is, value }) => `${key} ${is} ${value}`))],
    [
      'restart',
      `${restart.condition}${restart.maxAttempts > 0 ? `, up to ${restart.maxAttempts} times in a row` : ''}`,
    ],
    ['update', `${update.order}, ${update.parallelism || 'all'} at a time, ${update.failureAction} on failure`],
  ];
  return all.flatMap(([name, text]) => (text === undefined ? [] : [[name, text] as const]));
}

function amountsOf(amounts: Readonly<Record<string, number | undefined>> = {}): string[] {
  return Object.entries(amounts).flatMap(([name, amount]) => (amount === undefined ? [] : amountText(name, amount)));
}

export function rollbackLines(changes: readonly FieldChange[] | undefined): string[] {
  if (!changes) return ['There is no earlier release to roll back to.'];
  if (changes.length === 0) return ['A rollback would restore a release with the same settings.'];
  return ['A rollback would change:', ...changes.map((change) => `  ${fieldText(change)}`)];
}

export function fieldText({ path, change, from, to }: FieldChange): string {
  if (path === 'template.forced') return 'forced';
  const values = [from, to].map((value) => clip(value ?? 'none', 200)).join(' -> ');
  return `${path.replace(/^template\./, '')}: ${(from ?? to) === undefined ? change : values}`;
}
