import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { conditionallyChanged, hasPortsAlone } from '../../test/doubles/conditional-account.ts';
import { crowds, givenBack, nodeSpecs, type Step, steps } from '../../test/models/node-arbitraries.ts';
import { assertVaried } from '../../test/support/tries.ts';
import type { TaskId } from '../ids.ts';
import { BOUNDS } from '../settings/settings.ts';
import {
  type Account,
  accountOf,
  claimBytesIn,
  isSchedulable,
  type ResourceChange,
  withResourceChange,
} from './account.ts';
import { addResourceChange, type ConditionalChange, type RequiredNodeState } from './conditional-update.ts';
import { findFitFailure } from './fit.ts';
import { holdingOf } from './holding.ts';
import type { NodeSpec } from './node.ts';
import type { Placement } from './placement.ts';

const demands: fc.Arbitrary<RequiredNodeState> = fc.constantFrom('there', 'ready', 'schedulable');

/** Drops amounts of zero. The database keeps a zero where `withResourceChange` removes the entry. */
function compared({ free, ...account }: Account) {
  return { ...account, free: Object.fromEntries(Object.entries(free).filter(([, left]) => left !== 0)) };
}

interface Part {
  readonly exchange: ResourceChange;
  readonly demand: RequiredNodeState;
}

/**
 * Applies `parts` one after the other. `fits` is true if each of them fits in its turn and releases only what its tasks
 * hold.
 */
function inTurn(account: Account, parts: readonly Part[]): { fits: boolean; after: Account } {
  let after = account;
  let fits = true;
  for (const { exchange, demand } of parts) {
    fits &&= demand === 'there' || (demand === 'ready' ? account.status === 'ready' : isSchedulable(account));
    fits &&= exchange.gives.every(({ claims }) =>
      claims.every(({ key, mode, holder }) => {
        if (mode === 'shared') return true;
        return mode === 'ignoring' ? after.sharers.get(key)?.has(holder) : after.claims.get(key) === holder;
      }),
    );
    fits &&= findFitFailure(after, exchange) === undefined;
    after = withResourceChange(after, exchange);
  }
  return { fits, after };
}

/**
 * A node with tasks that may have been registered again since: cores and devices can be withdrawn, and the capacity can
 * be below what is used.
 */
const accounts: fc.Arbitrary<{ account: Account; tasks: readonly Placement[] }> = fc
  .record({ first: nodeSpecs, second: fc.option(nodeSpecs), list: steps(3), crowd: crowds })
  .map(({ first, second, list, crowd }) => {
    let account = withResourceChange(accountOf(first), { gives: [], takes: crowd.map(holdingOf) });
    const tasks = list
      .flatMap(({ takes }) => takes)
      .map((task, at): Placement => ({ ...task, taskId: `h${at}` as TaskId }))
      .filter((task) => {
        const exchange = { gives: [], takes: [holdingOf(task)] };
        if (findFitFailure(account, exchange)) return false;
        account = withResourceChange(account, exchange);
        return true;
      });
    return { account: second ? accountOf(second as NodeSpec, account) : account, tasks };
  });

function partsFrom(list: readonly Step[], demand: readonly RequiredNodeState[], tasks: readonly Placement[]): Part[] {
  const there = [...tasks];
  return list.map((step, at) => {
    const gone = givenBack(step, there);
    for (const task of gone) there.splice(there.indexOf(task), 1);
    there.push(...step.takes);
    return {
      exchange: { gives: gone.map(holdingOf), takes: step.takes.map(holdingOf) },
      demand: demand[at] ?? 'schedulable',
    };
  });
}

describe('a conditional change', () => {
  it('is accepted exactly if each part fits in its turn, and has the same effect as the parts one after the other', () => {
    const seen = { held: 0, rejected: 0, inexpressible: 0, full: 0 };
    assertVaried(
      fc.property(accounts, steps(4), fc.array(demands), ({ account, tasks }, list, demand) => {
        const parts = partsFrom(list, demand, tasks);
        let change: ConditionalChange | undefined;
        for (const [at, part] of parts.entries()) {
          change = addResourceChange(change, part.exchange, part.demand);
          if (!change) {
            seen.inexpressible++;
            return;
          }
          const { fits, after } = inTurn(account, parts.slice(0, at + 1));
          const held = conditionallyChanged(account, change);
          if (claimBytesIn(account) + (change.named.need ?? 0) > BOUNDS.namedClaimBytesPerNode) seen.full++;
          // Conditions cannot tell addresses of one port number apart, nor look into ranges: the account decides then.
          const isExact = hasPortsAlone(account, change) && account.reservedRanges.size === 0;
          if (isExact || held) expect(held !== undefined).toBe(fits);
          if (!held) {
            seen.rejected++;
            return;
          }
          seen.held++;
          expect(compared({ ...held, version: account.version })).toEqual(compared(after));
          expect(claimBytesIn(account) + change.named.net).toBe(claimBytesIn(after));
        }
      }),
      { numRuns: 500 },
    );
    for (const count of Object.values(seen)) expect(count).toBeGreaterThan(10);
  });

  it('is not modified when more parts are added', () => {
    fc.assert(
      fc.property(accounts, steps(2), ({ tasks }, list) => {
        const [first, second] = partsFrom(list, [], tasks);
        if (!first || !second) return;
        const change = addResourceChange(undefined, first.exchange, first.demand);
        const copy = structuredClone(change);
        addResourceChange(change, second.exchange, second.demand);
        expect(change).toEqual(copy);
      }),
      { numRuns: 100 },
    );
  });
});
