import * as z from 'zod/mini';
import type { Dependency } from '../../model/dependency.ts';
import { flag, InvalidInputError, listOf, objectOf, oneOf, parsed } from '../../schema.ts';

/** What has become of a service that was applied. One that nothing waits for is only `applied`. */
export type Outcome = 'applied' | 'passed' | 'failed';

/**
 * The services that can be applied now. Empty once all are, or if a failure holds back the rest. A failure also holds back
 * what depends on it through other services.
 */
export function nextServices(
  names: readonly string[],
  dependencies: readonly Dependency[],
  outcomes: ReadonlyMap<string, Outcome>,
): string[] {
  const unmet = dependencies.filter((dependency) => !isMet(dependency, outcomes.get(dependency.on)));
  const hasFailed = ({ on }: Dependency): boolean => outcomes.has(on);
  const held = new Set(unmet.filter((one) => one.isRequired && hasFailed(one)).map(({ serviceId }) => serviceId));
  for (const name of held) {
    for (const { serviceId, on, isRequired } of unmet) if (isRequired && on === name) held.add(serviceId);
  }
  const isAwaited = (one: Dependency): boolean => one.isRequired || !(hasFailed(one) || held.has(one.on));
  const waiting = new Set(unmet.filter(isAwaited).map(({ serviceId }) => serviceId));
  return names.filter((name) => !outcomes.has(name) && !waiting.has(name));
}

/** Throws InvalidInputError for a service that is not among `names`, and for a cycle. */
export function checkedDependencies(names: readonly string[], input: readonly Dependency[]): Dependency[] {
  const subject = 'the list of dependencies';
  const name = z
    .string()
    .check(z.refine((one) => names.includes(one), { error: 'expected one of the services that are applied' }));
  const until = oneOf(['applied', 'healthy', 'complete']);
  const schema = objectOf({ serviceId: name, on: name, until, isRequired: flag, restarts: z.optional(flag) });
  const dependencies = parsed(listOf(schema, 250_000), input, subject);
  const outcomes = new Map<string, Outcome>();
  while (outcomes.size < names.length) {
    const ready = nextServices(names, dependencies, outcomes);
    for (const one of ready) outcomes.set(one, 'passed');
    if (ready.length > 0) continue;
    const message = `a cycle holds back ${names.filter((one) => !outcomes.has(one)).join(', ')}: remove a dependency`;
    throw new InvalidInputError(subject, [{ path: '', message }]);
  }
  return dependencies;
}

function isMet({ until }: Dependency, outcome: Outcome | undefined): boolean {
  return until === 'applied' ? outcome !== undefined : outcome === 'passed';
}
