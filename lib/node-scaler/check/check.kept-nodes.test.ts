import { describe, expect, it } from 'vitest';
import { aGamePod, aGroup, aNode, aPoolState, aSnapshot, aSpec, OBJECT } from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import { classify } from '../state/node-pool.ts';
import type { ObservedPod } from '../state/observation.ts';
import type { CheckedGroup } from './coming-drains.ts';
import { findSleepingPods } from './coming-removals.ts';
import { warnOfVolumes } from './node-volumes.ts';
import { podWarnings } from './pod-warnings.ts';
import { estimateNextShrink } from './shrink-estimate.ts';

const NAMES = ['n1', 'n2', 'n3'];
const RANGE = { replicas: 1, maxReplicas: 5 };

/** Three nodes, of which those in `kept` hold a local volume. */
function aCheckedGroup(spec: object, kept: readonly string[], pods: ObservedPod[] = []): CheckedGroup {
  const allocatable = { cpu: '4', memory: '16Gi', pods: '110' };
  const nodes = NAMES.map((name) =>
    aNode(name, { allocatable, localData: kept.includes(name) ? { kind: 'volumes', claims: [name] } : undefined }),
  );
  const state = aPoolState({
    spec: aSpec({ sessions: 'none', ...spec }),
    group: aGroup(NAMES),
    snapshot: aSnapshot({ nodes, pods }),
  });
  return { ...state, pool: classify(state) };
}

function aReplica(name: string, node: string, fields: Partial<ObservedPod> = {}): ObservedPod {
  const stateful = { ownerKind: 'StatefulSet', ownerName: 'db', hasClaim: true, askedGraceSeconds: 600 };
  return aGamePod(node, { name, labels: {}, ready: true, ...stateful, ...fields });
}

describe('the forecast', () => {
  it('names a kept node, and counts it', () => {
    expect(estimateNextShrink(aCheckedGroup({ replicas: 0 }, ['n2']), cronTimes)).toMatchObject({
      replicas: 1,
      maxReplicas: 1,
      keptNodes: [{ node: 'n2', reason: 'it holds the local volume of n2' }],
    });
    expect(estimateNextShrink(aCheckedGroup({ replicas: 0 }, []), cronTimes)).not.toHaveProperty('keptNodes');
  });

  it.each([
    [false, [{ node: 'n1', reason: 'it is on hold' }]],
    [true, undefined],
  ])('counts a node on hold, unless it is cordoned: %s', (unschedulable, keptNodes) => {
    const group = aCheckedGroup({ replicas: 0 }, []);
    const held = aNode('n1', { unschedulable, annotations: { [NODE_ANNOTATIONS.hold]: 'core dump' } });
    const state = { ...group, snapshot: aSnapshot({ nodes: [held, aNode('n2'), aNode('n3')] }) };
    const shrink = estimateNextShrink({ ...state, pool: classify(state) }, cronTimes);
    expect([shrink?.replicas, shrink?.keptNodes]).toEqual([keptNodes?.length ?? 0, keptNodes]);
  });

  it('lets no step take a kept node', () => {
    const group = aCheckedGroup(RANGE, ['n2'], [aReplica('big', 'n1', { requests: { cpu: 3900, memory: 0 } })]);
    expect(estimateNextShrink(aCheckedGroup(RANGE, ['n1', 'n2']), cronTimes)?.fewestNodes).toBe(2);
    expect(estimateNextShrink(group, cronTimes)?.fewestNodes).toBe(2);
  });

  it('does not let the pods of a kept node sleep', () => {
    const pods = [aReplica('stays', 'n1'), aReplica('sleeps', 'n2', { requests: { cpu: 5000, memory: 0 } })];
    const group = aCheckedGroup({ replicas: 0 }, ['n1'], pods);
    expect([...findSleepingPods([group])].map(({ name }) => name)).toEqual(['sleeps']);
  });
});

it('one warning names the local claims of all nodes in order', async () => {
  const value = ['n2', 'n1'].map((node, at) => ({
    ...{ claim: `shop/data-${at}`, isLocal: true, driver: undefined },
    affinity: [[{ key: 'metadata.name', operator: 'In', values: [node] }]],
  }));
  const group = aCheckedGroup({ replicas: 0 }, []);
  const warnings = await warnOfVolumes([group], new Set(), async () => ({ ok: true, value }), cronTimes);
  expect(warnings.get(OBJECT)).toEqual([
    {
      kind: 'local-volumes',
      message: expect.stringContaining('so those nodes keep running: shop/data-0, shop/data-1'),
      fix: expect.stringContaining('deleteLocalVolumes'),
    },
  ]);
});

it('the warning about a NodePool says that Karpenter can still end the node of a local volume', async () => {
  const affinity = [[{ key: 'metadata.name', operator: 'In', values: ['n1'] }]];
  const value = [{ claim: 'shop/data', isLocal: true, driver: undefined, affinity }];
  const group = aCheckedGroup({ replicas: 0 }, []);
  const pool = { ...group, spec: { ...group.spec, provider: 'karpenter' } } as const;
  const warnings = await warnOfVolumes([pool], new Set(), async () => ({ ok: true, value }), cronTimes);
  expect(warnings.get(OBJECT)?.[0]?.message).toContain('but Karpenter can still end them');
});

it.each<[string, boolean, Partial<ObservedPod>, string?, object?, string[]?]>([
  ['share a node', true, {}],
  ['have a node each', false, {}, 'n2'],
  ['stop within evictionSeconds', false, { askedGraceSeconds: 599 }],
  ['belong to a Deployment', false, { ownerKind: 'ReplicaSet', hasClaim: false }],
  ['run in a group without steps', false, {}, 'n1', { replicas: 1 }],
  ['run on a kept node', false, {}, 'n1', RANGE, ['n1']],
])(
  'slowly stopping replicas that %s get a warning: %s',
  (_, isWarned, fields, node = 'n1', spec = RANGE, kept = []) => {
    const group = aCheckedGroup(spec, kept, [aReplica('db-0', 'n1', fields), aReplica('db-1', node, fields)]);
    const kinds = podWarnings(group, group.pool, [group]).map(({ kind }) => kind);
    expect(kinds).toEqual(isWarned ? ['slow-stops'] : []);
  },
);
