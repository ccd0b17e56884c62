import { expect, it } from 'vitest';
import { accountWith, holder, holding, placementOf } from '../../test/support/builders.ts';
import { withResourceChange } from './account.ts';
import { portKey } from './claims.ts';
import { findFitFailure } from './fit.ts';

const KEY = portKey('::a', 80);
const port = (ignoreCollision: boolean) => ({ ports: [{ ip: '::a', value: 80, ignoreCollision }] });

it('a task that holds a port and also shares it keeps its share when it releases the exclusive claim', () => {
  const alone = holding('t1', port(false));
  const account = withResourceChange(accountWith({}), { gives: [], takes: [alone, holding('t1', port(true))] });
  const after = withResourceChange(account, { gives: [alone], takes: [] });
  expect([after.claims.has(KEY), after.sharers.get(KEY)]).toEqual([false, new Set([holder('t1')])]);
});

it('a collision names the holder of the port, not a task that shares it', () => {
  const account = accountWith({}, [placementOf('holder', port(false))]);
  const takes = [holding('sharer', port(true)), holding('t1', port(false))];
  expect(findFitFailure(account, { gives: [], takes })?.message).toBe('port 80 on ::a is held by task holder');
});
