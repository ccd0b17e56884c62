import type { ScheduledService } from '../client/services/spec.ts';
import { isJob } from '../model/definition.ts';
import { type Dependency, isAwaited } from '../model/dependency.ts';
import type { Field } from './field.ts';

/** Reads `depends_on`. What cannot be awaited gets a warning and is never refused, since such files have always been applied. */

export interface NamedService {
  readonly name: string;
  readonly service: ScheduledService;
  readonly field: Field;
}

interface Entry {
  readonly name: string;
  readonly field: Field;
}

interface Unconditional {
  readonly dependsOn: Field;
  readonly entry: Field;
}

const CONDITIONS = ['service_healthy', 'service_completed_successfully'] as const;
type Condition = (typeof CONDITIONS)[number];

const NO_WAIT = 'apply does not wait for it';

/** The answer has no cycle. */
export function dependenciesOf(services: readonly NamedService[]): Dependency[] {
  const byName = new Map(services.map((one) => [one.name, one]));
  const found: Dependency[] = [];
  const seen = new Set<string>();
  const path = new Set<string>();
  const unconditional: Unconditional[] = [];
  const visit = ({ name, service, field }: NamedService): void => {
    if (seen.has(name)) return;
    seen.add(name);
    path.add(name);
    for (const entry of entriesOf(field.at('depends_on'))) {
      const first = byName.get(entry.name);
      const isRequired = !/^(false|no|off|n)$/i.test(wordOf(entry.field.at('required')) ?? '');
      if (!first) {
        if (isRequired) entry.field.warn(`is not an active service in this file, so ${NO_WAIT}: check its spelling`);
      } else if (path.has(first.name)) {
        entry.field.warn(`creates a dependency cycle, so ${NO_WAIT}: remove one of the dependencies`);
      } else {
        visit(first);
        const condition = conditionOf(entry.field);
        const restarts = asksForRestart(entry.field.at('restart'), service);
        if (!condition && !restarts) unconditional.push({ dependsOn: field.at('depends_on'), entry: entry.field });
        const until = awaitedState(entry.field, condition, first.service);
        found.push({
          serviceId: service.serviceId,
          on: first.service.serviceId,
          until,
          isRequired,
          ...(restarts && { restarts }),
        });
      }
    }
    path.delete(name);
  };
  services.forEach(visit);
  warnOfUnconditional(unconditional, found);
  return found;
}

/** The names of the services whose end another of `services` waits for. */
export function awaitedBy(services: readonly (readonly [name: string, field: Field])[]): Set<string> {
  const awaited = services.flatMap(([own, service]) =>
    entriesOf(service.at('depends_on')).filter(
      ({ name, field }) => name !== own && conditionOf(field) === 'service_completed_successfully',
    ),
  );
  return new Set(awaited.map(({ name }) => name));
}

/** A service whose end is awaited runs once, as under Compose, unless its file says otherwise. A job ends by itself. */
export function asAwaited(service: ScheduledService, field: Field): ScheduledService {
  const policy = field.at('deploy').at('restart_policy');
  const chosen = policy.isThere ? policy.at('condition') : field.at('restart');
  if (chosen.unlessEmpty().isThere || isJob(service.mode)) return service;
  // It does not become a job, because a deployed service cannot change its mode.
  return { ...service, restart: { ...service.restart, condition: 'none' } };
}

/** A file that awaits nothing is applied at once, so a list of names has no effect in it. */
function warnOfUnconditional(unconditional: readonly Unconditional[], all: readonly Dependency[]): void {
  const awaitsNothing = !all.some(isAwaited);
  for (const { dependsOn, entry } of unconditional) {
    if (awaitsNothing && !dependsOn.isMap) {
      dependsOn.ignore('services start together, so a task must wait for what it needs');
    } else {
      entry.warn(
        `is applied first, but ${NO_WAIT}: to wait, write \`condition: service_healthy\` or \`service_completed_successfully\``,
      );
    }
  }
}

function entriesOf(dependsOn: Field): Entry[] {
  if (dependsOn.isMap) return dependsOn.entries().map(([name, field]) => ({ name, field }));
  const items = Array.isArray(dependsOn.value) ? dependsOn.value.map((_, at) => dependsOn.at(at)) : [dependsOn];
  return items.flatMap((field) => (field.isThere ? { name: wordOf(field) ?? '', field } : []));
}

function wordOf(field: Field): string | undefined {
  return typeof field.value === 'object' ? undefined : field.text();
}

function conditionOf(entry: Field): Condition | undefined {
  const written = wordOf(entry.at('condition'));
  return CONDITIONS.find((condition) => condition === written);
}

function asksForRestart(restart: Field, { mode }: ScheduledService): boolean {
  if (!/^(true|yes|on|y)$/i.test(wordOf(restart) ?? '')) return false;
  if (isJob(mode)) restart.ignore('a job runs again only if it has changed, or with --force');
  return !isJob(mode);
}

function awaitedState(
  entry: Field,
  condition: Condition | undefined,
  { mode, restart, template }: ScheduledService,
): Dependency['until'] {
  if (condition === 'service_completed_successfully') {
    if (isJob(mode) || restart.condition !== 'any') return 'complete';
    entry.warn(
      `is restarted whenever it exits, and so never completes; ${NO_WAIT}: remove its \`restart\` or \`restart_policy\``,
    );
  } else if (condition === 'service_healthy') {
    if (template.healthcheck ?? template.imageHealthcheck) return 'healthy';
    entry.warn(
      `has no health check in this file, so ${NO_WAIT}: give it a \`healthcheck\`, which needs only an \`interval\` if its image has a check`,
    );
  }
  return 'applied';
}
