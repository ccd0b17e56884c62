import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { selectorOf } from './selectors.ts';
import { nodeSelectionIn, readSpec } from './spec.ts';

describe('the node selection that is read from an invalid spec', () => {
  it.each([
    [
      { provider: 'eks', config: { nodegroup: 'a', other: 'x', pool: 'p' } },
      { provider: 'eks', config: { nodegroup: 'a' } },
    ],
    [
      { provider: 'asg', config: { autoScalingGroup: 'a' } },
      { provider: 'asg', config: { autoScalingGroup: 'a' } },
    ],
    [
      { provider: 'oke', config: { nodeSelector: 'a=1' } },
      { provider: 'auto', config: { nodeSelector: 'a=1' } },
    ],
    [{ config: { nodegroup: 'a', nodeSelector: 7 } }, { provider: 'auto', config: { nodegroup: 'a' } }],
    [
      { config: { nodegroup: 'a', nodeSelector: ' ' } },
      { provider: 'auto', config: { nodegroup: 'a', nodeSelector: ' ' } },
    ],
    [{ config: { nodegroup: ' ', autoScalingGroup: '' } }, undefined],
    [{ config: { pool: 'p' } }, undefined],
    [{ config: 'nodegroup' }, undefined],
    [null, undefined],
  ])('is, for %o, %o', (input, claim) => {
    expect(nodeSelectionIn(input)).toEqual(claim);
  });
});

describe('a nodeSelector', () => {
  it.each([
    ['a=1', { a: '1' }],
    [' a == 1 , b.c/d=x_y ', { a: '1', 'b.c/d': 'x_y' }],
    ['a=', { a: '' }],
  ])('"%s" selects the labels %o', (selector, labels) => {
    expect(Object.fromEntries(selectorOf(selector) ?? [])).toEqual(labels);
  });

  it.each(['!a=1', 'a!=1', 'a===1', 'a=1!', 'a=b c', 'a 1', '!', 'a=1,'])('"%s" is invalid', (selector) => {
    expect(selectorOf(selector)).toBeUndefined();
  });

  it('selects every node if it is left out', () => {
    expect(selectorOf(undefined)?.size).toBe(0);
  });
});

describe('spec.config', () => {
  const PEM = 'LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0t';
  const read = (provider: string, config: object, more: object = {}) =>
    readSpec({ replicas: 1, provider, config, ...more }, cronTimes);
  const problemOf = (...of: Parameters<typeof read>) => {
    const outcome = read(...of);
    return 'problems' in outcome ? outcome.problems.map(({ path, message }) => `${path}: ${message}`) : [];
  };

  it('may have any group key with provider custom', () => {
    const grpcHook = { address: 'hook.example:443', caBundle: PEM };
    expect(problemOf('custom', { nodegroup: 'a', autoScalingGroup: 'b' }, { grpcHook })).toEqual([]);
  });

  it('may name one group with provider auto, or none, but not two', () => {
    expect(problemOf('auto', {})).toEqual([]);
    expect(problemOf('auto', { nodegroup: 'a', autoScalingGroup: 'b' })).toEqual([
      'spec.config.autoScalingGroup: expected only one of nodegroup, nodegroups and autoScalingGroup, got nodegroup too',
    ]);
  });

  it('is rejected with one problem if it names the wrong kind of group', () => {
    expect(problemOf('eks', { nodegroup: 'a', autoScalingGroup: 'b' })).toEqual([
      'spec.config.autoScalingGroup: does not apply to this provider: remove it, or change provider',
    ]);
    expect(problemOf('eks', { nodegroup: '' })).toEqual([
      'spec.config.nodegroup: expected the name of a managed node group, it is missing',
    ]);
  });

  it('is rejected if pool is not a valid id in Berth', () => {
    expect(problemOf('eks', { nodegroup: 'a', pool: 'no pool' })).toEqual([
      'spec.config.pool: expected the name of a Berth pool',
    ]);
  });

  it.each(['untrue', 'true!', 'falsely', 'TRUE'])('is rejected if replaceIneligible is %s', (replaceIneligible) => {
    expect(problemOf('eks', { nodegroup: 'a', pool: 'p', replaceIneligible })).toEqual([
      'spec.config.replaceIneligible: expected "true" or "false"',
    ]);
  });

  it('is not checked if the provider is unknown, but the other fields are', () => {
    expect(read('oke', {})).toMatchObject({ reason: 'UnknownProvider' });
    for (const more of [{ replicas: -1 }, { overrides: 7 }]) {
      expect(read('oke', {}, more)).toMatchObject({ reason: 'InvalidSpec' });
    }
  });
});
