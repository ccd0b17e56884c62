import type { Dependency } from '../../model/dependency.ts';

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

function isMet({ until }: Dependency, outcome: Outcome | undefined): boolean {
  return until === 'applied' ? outcome !== undefined : outcome === 'passed';
}
