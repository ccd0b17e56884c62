import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Dependency } from '../../model/dependency.ts';
import { nextServices, type Outcome } from './release-order.ts';

const NAMES = ['a', 'b', 'c', 'd', 'e'];
const dependency = fc
  .tuple(fc.subarray(NAMES, { minLength: 2, maxLength: 2 }), fc.constantFrom('applied', 'healthy'), fc.boolean())
  .map(([[on, serviceId], until, isRequired]) => ({ on, serviceId, until, isRequired }) as Dependency);

it('applies exactly the services that no failure holds back, each after those that it depends on', () => {
  const property = fc.property(fc.array(dependency, { maxLength: 8 }), fc.subarray(NAMES), (dependencies, failing) => {
    const outcomes = new Map<string, Outcome>();
    const waves = new Map<string, number>();
    for (const wave of NAMES.keys()) {
      for (const name of nextServices(NAMES.toReversed(), dependencies, outcomes)) {
        outcomes.set(name, failing.includes(name) ? 'failed' : 'passed');
        waves.set(name, wave);
      }
    }
    const isHeld = (name: string): boolean =>
      dependencies.some(
        ({ serviceId, on, until, isRequired }) =>
          serviceId === name && isRequired && (isHeld(on) || (until !== 'applied' && failing.includes(on))),
      );
    expect([...waves.keys()].sort()).toEqual(NAMES.filter((name) => !isHeld(name)));
    expect(dependencies.filter(({ serviceId, on }) => Number(waves.get(on)) >= Number(waves.get(serviceId)))).toEqual(
      [],
    );
  });
  fc.assert(property, { numRuns: 500 });
});
