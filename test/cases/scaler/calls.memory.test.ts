import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { callDifferences } from './calls.ts';
import { type CallCase, scalerCaseOf } from './case.ts';

const FILE = new URL('../data/node-scaler.json', import.meta.url);
const CONTENTS = JSON.parse(readFileSync(FILE, 'utf8')) as { readonly id: string; readonly expect: object }[];

/** The case whose id begins with `prefix`, with `expected` over its expectations. */
function caseOf(prefix: string, expected: object = {}): CallCase {
  const content = CONTENTS.find(({ id }) => id.startsWith(prefix));
  if (content === undefined) throw new Error(`there is no case ${prefix}`);
  const read = scalerCaseOf({ ...content, expect: { ...content.expect, ...expected } });
  if ('problems' in read) throw new Error(read.problems.join('; '));
  if (!read.data.callLevel) throw new Error(`case ${prefix} is not about single calls`);
  return read.data;
}

describe('a case of single calls to a provider', () => {
  it.each(['pa-02', 'pa-03', 'pa-04', 'pa-06', 'pa-07', 'pa-11'])('%s holds', async (id) => {
    expect(await callDifferences(caseOf(id))).toEqual([]);
  });

  it.each([
    ['pa-02', { errors: [] }, /^errors: /],
    ['pa-03', { apiCalls: [{ service: 'eks', op: 'DescribeNodegroup' }] }, /^apiCalls: /],
    ['pa-06', { forbiddenCalls: ['compute.instanceGroupManagers.deleteInstances'] }, /^forbidden calls: /],
    ['pa-07', { errors: ['config.nodepool: FieldValueInvalid'] }, /^errors: /],
    ['pa-04', { apiCalls: [] }, /^apiCalls: /],
    ['pa-04', { forbiddenCalls: ['autoscaling:DescribeAutoScalingInstances'] }, /^forbidden calls: /],
    ['pa-11', { grpcCalls: [{ path: '/GameServerNode/Remove', message: {} }] }, /^grpcCalls: /],
    ['pa-11', { isValid: false }, /^isValid: /],
  ] as const)('%s with the wrong expectation %o names what differs', async (id, expected, problem) => {
    expect(await callDifferences(caseOf(id, expected))).toEqual([expect.stringMatching(problem)]);
  });

  it('names the parameter that differs', async () => {
    const apiCalls = [
      { service: 'autoscaling', op: 'DescribeAutoScalingInstances', params: { InstanceIds: [] } },
      { service: 'autoscaling', op: 'TerminateInstanceInAutoScalingGroup' },
      { service: 'autoscaling', op: 'TerminateInstanceInAutoScalingGroup' },
    ];
    expect(await callDifferences(caseOf('pa-04', { apiCalls }))).toEqual([
      expect.stringMatching(/^DescribeAutoScalingInstances\.InstanceIds: expected \[\]/),
    ]);
  });

  it('is rejected with the path of an expectation that the runner does not know', () => {
    expect(() => caseOf('pa-04', { somethingElse: 1 })).toThrow(
      'expect.somethingElse: the runner does not know this key',
    );
  });
});
