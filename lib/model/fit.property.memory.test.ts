import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { crowds, givenBack, nodeSpecs, roomySpecs, steps } from '../../test/models/node-arbitraries.ts';
import { NodeModel } from '../../test/models/node-model.ts';
import { assertVaried } from '../../test/support/tries.ts';
import { accountOf, type ResourceChange, withResourceChange } from './account.ts';
import { FREE, holderName } from './claims.ts';
import { findFitFailure } from './fit.ts';
import { holdingOf } from './holding.ts';

describe('findFitFailure', () => {
  it('agrees with an independent model of a node, and so does the account after each exchange', () => {
    const codes = new Map<string, number>();
    let full = 0;
    assertVaried(
      fc.property(fc.oneof(nodeSpecs, roomySpecs), crowds, steps(6), (spec, crowd, list) => {
        const model = new NodeModel(spec);
        const fresh = accountOf(spec);
        let account = withResourceChange(fresh, { gives: [], takes: crowd.map(holdingOf) });
        model.exchange([], crowd);
        for (const step of list) {
          const gone = givenBack(
            step,
            [...model.tasks.values()].filter((task) => !crowd.includes(task)),
          );
          const ids = gone.map(({ taskId }) => taskId);
          const exchange: ResourceChange = { gives: gone.map(holdingOf), takes: step.takes.map(holdingOf) };
          const { code, message } = findFitFailure(account, exchange) ?? {};
          if (message?.includes('bytes')) full++;
          expect(code).toBe(model.misfit(ids, step.takes));
          codes.set(code ?? 'fits', (codes.get(code ?? 'fits') ?? 0) + 1);
          if (code !== undefined) continue;
          account = withResourceChange(account, exchange);
          model.exchange(ids, step.takes);
          expect(account.free).toEqual(model.free());
          const portsIn = <T>(map: ReadonlyMap<string, T>, tasks: (value: T) => string[]) => {
            const ports = [...map].filter(([key]) => key.startsWith('port/'));
            return new Map(ports.map(([key, value]) => [key, tasks(value).map(holderName).sort()]));
          };
          expect(portsIn(account.claims, (holder) => [holder])).toEqual(model.ports(false));
          expect(portsIn(account.sharers, (tasks) => [...tasks].sort())).toEqual(model.ports(true));
          const holders = [...account.claims].filter(([key, holder]) => /^(core|device)/.test(key) && holder !== FREE);
          expect(holders.length).toBe(
            [...model.tasks.values()].flatMap(({ cores, devices }) => [...cores, ...devices]).length,
          );
        }
        const rest = [...model.tasks.values()].map(holdingOf);
        expect(withResourceChange(account, { gives: rest, takes: [] })).toEqual(fresh);
      }),
      { numRuns: 600 },
    );
    expect(full).toBeGreaterThan(10);
    // Every code must have occurred, or the property has not tested it.
    expect([...codes.keys()].sort()).toEqual([
      'Zeta',
      'constructor',
      'cores',
      'cpu',
      'device-oversubscribed',
      'device-unavailable',
      'disk',
      'fits',
      'gpu',
      'max-tasks',
      'memory',
      'port-collision',
      'toString',
      'volume-conflict',
    ]);
  });
});
