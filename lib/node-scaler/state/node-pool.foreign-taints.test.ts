import { describe, expect, it } from 'vitest';
import { aNode } from '../../../test/beds/scaler-plain.ts';
import { hasRemovalTaint } from './health.ts';

describe('a node with the taint', () => {
  it.each([
    ['ToBeDeletedByClusterAutoscaler', 'Cluster Autoscaler'],
    ['karpenter.sh/disrupted', 'Karpenter'],
    ['karpenter.sh/disruption', 'Karpenter before 1.0'],
    ['node.cloudprovider.kubernetes.io/shutdown', 'the cloud provider'],
  ])('%s is left to %s, which is about to remove it', (taint) => {
    expect(
      hasRemovalTaint(
        aNode('n1', {
          taints: [
            { key: 'dedicated', effect: 'NoSchedule' },
            { key: taint, effect: 'NoSchedule' },
          ],
        }),
      ),
    ).toBe(true);
  });

  it.each(['dedicated', 'node.kubernetes.io/unschedulable', 'karpenter.sh'])(
    '%s is still managed by the scaler',
    (taint) => {
      expect(hasRemovalTaint(aNode('n1', { taints: [{ key: taint, effect: 'NoSchedule' }] }))).toBe(false);
    },
  );
});
