import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ScalerBed } from '../beds/scaler.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

const untouched: Intercept = async (_, act) => act();

function bedWith(nodes: number, replicas: number): ScalerBed {
  const bed = new ScalerBed('eks', replicas);
  for (let at = 0; at < nodes; at++) bed.addNode();
  return bed;
}

describe('the provider detected for provider auto', () => {
  const auto = (bed: ScalerBed, config: Record<string, string> = { nodegroup: 'games' }) => {
    bed.extra = { provider: 'auto', config };
    return bed;
  };

  it('changes from minikube once the first node has a provider id', async () => {
    const bed = auto(bedWith(1, 2));
    bed.changeNode('n1', { providerId: '' });
    await bed.tick(untouched);
    expect(bed.world.ledger.detectedProvider).toBe('minikube');
    bed.changeNode('n1', { providerId: 'aws:///eu-west-1a/i-1' });
    await bed.tick(untouched);
    expect(bed.world.ledger.detectedProvider).toBe('eks');
  });

  it('is detected again if config names another kind of group', async () => {
    const bed = auto(bedWith(1, 1));
    await bed.tick(untouched);
    expect(bed.world.ledger.detectedProvider).toBe('eks');
    auto(bed, { autoScalingGroup: 'games' });
    await bed.tick(untouched);
    expect(bed.world.ledger.detectedProvider).toBe('asg');
  });

  it('adds only one snapshot of the cluster to a tick, even with 30 objects', async () => {
    const bed = bedWith(0, 1);
    let looks = 0;
    bed.world.intercept = async (call, act) => {
      if (call.operation === 'snapshot') looks += 1;
      return act();
    };
    const names = Array.from({ length: 30 }, (_, at) => `pool${at}`);
    const outcomes = await reconcilePools(
      names.map((name, at) => {
        return { name, createdAt: at as EpochMs, spec: { replicas: 1, config: { nodegroup: name } } };
      }),
      {
        cluster: bed.world.cluster,
        portsOf: () => ({ ledger: bed.world.ledgerStore, provider: () => bed.world.provider }),
        times: cronTimes,
        clock: () => bed.now,
        deadline: (bed.now + 1000) as EpochMs,
      },
    );
    expect(new Set(outcomes.map(({ status }) => status.conditions[0]?.reason))).toEqual(new Set(['Accepted']));
    // One to find the providers, and one after their groups were read.
    expect(looks).toBe(2);
  });

  it('stays minikube while the pool has no node', async () => {
    const bed = auto(bedWith(1, 1));
    bed.changeNode('n1', { providerId: '' });
    await bed.tick(untouched);
    bed.world.nodes.clear();
    const outcome = await bed.tick(untouched);
    expect(outcome?.status.conditions[0]).toMatchObject({ type: 'Valid', status: 'True' });
  });
});
