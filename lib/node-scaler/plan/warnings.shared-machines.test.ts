import { describe, expect, it } from 'vitest';
import {
  aDrainingNode,
  aGroup,
  aNode,
  aPool,
  aPoolNode,
  aPoolState,
  aSnapshot,
  aSpec,
  NOW,
  OBJECT,
} from '../../../test/beds/scaler-plain.ts';
import { classify } from '../state/node-pool.ts';
import { planRemovals } from './drain.ts';
import { planDown } from './scale-down.ts';
import { warningsOf } from './warnings.ts';

const EMPTY = { version: 1, pendingDeletions: [] };

describe('a machine that has two Nodes', () => {
  const twice = { duplicates: ['old'] };

  it('counts once in the pool, as the node that is ready', () => {
    const { providerId } = aNode('n1');
    const nodes = [
      aNode('n1'),
      aNode('old', { providerId, ready: false }),
      aNode('going', { providerId, ready: false, deleting: true }),
    ];
    const selection = { spec: aSpec(), group: aGroup(['n1']), locations: new Map() };
    const pool = classify({ ...selection, object: OBJECT, snapshot: aSnapshot({ nodes }), ledger: EMPTY, now: NOW });
    expect(pool.nodes.map(({ node, class: of, live, duplicates }) => [node.name, of, live, duplicates])).toEqual([
      ['n1', 'active', true, ['old', 'going']],
      ['old', 'held', false, ['n1', 'going']],
      ['going', 'leaving', false, ['n1', 'old']],
    ]);
  });

  it('is not cordoned, because nobody can say what runs on it', () => {
    const state = aPoolState({ group: aGroup(['n1']) });
    const cordoned = (one: object) => planDown(state, aPool([aPoolNode('n1', one)]), 0).planned.length;
    expect([cordoned({}), cordoned(twice)]).toEqual([1, 0]);
  });

  it('is not terminated, even if one of the nodes is empty', () => {
    const state = aPoolState({ group: aGroup(['n1']) });
    const removed = (one: object) =>
      planRemovals(state, aPool([aDrainingNode('n1', 10, one)]), new Set()).planned.length;
    expect([removed({}), removed(twice)]).toEqual([1, 0]);
  });

  it('is reported with the names of all its Nodes, until it is terminated', () => {
    const findings = (one: object) => warningsOf(aPoolState(), aPool([aPoolNode('n1', one)]));
    expect(findings(twice)).toEqual([{ reason: 'NodesShareMachine', message: expect.stringContaining('n1 and old') }]);
    expect(findings({ duplicates: ['old', 'older'] })[0]?.message).toContain('n1 and old, older. ');
    expect(findings({})).toEqual([]);
    expect(findings({ ...twice, live: false })).toEqual([]);
  });
});
