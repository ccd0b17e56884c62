import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import type { TickObject } from '../../lib/node-scaler/report/accept.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ScalerBed } from '../beds/scaler.ts';
import { bedWith, failing, watching } from '../doubles/failing-calls.ts';
import type { WorldCall } from '../doubles/scaler/world.ts';

/** Tests which objects a tick acts on, in which order, and what it reports about the others. */

const at = (createdAt: number) => createdAt as EpochMs;

async function outcomesOf(bed: ScalerBed, objects: readonly TickObject[]) {
  const outcomes = await reconcilePools(objects, {
    cluster: bed.world.cluster,
    portsOf: () => ({ ledger: bed.world.ledgerStore, provider: () => bed.world.provider }),
    times: cronTimes,
    clock: () => bed.now,
    deadline: (bed.now + 50_000) as EpochMs,
  });
  return outcomes.map(({ name, problems, status }) => ({ name, problems, valid: status.conditions[0] }));
}

describe('GameServerNodes that select the same pool', () => {
  it('are sorted by age, then by name, and the first gets the pool', async () => {
    const bed = bedWith(1, 1);
    const spec = bed.spec();
    const order = async (...objects: TickObject[]) => (await outcomesOf(bed, objects)).map(({ name }) => name);
    expect(await order({ name: 'b', createdAt: at(1), spec }, { name: 'a', createdAt: at(1), spec })).toEqual([
      'a',
      'b',
    ]);
    expect(await order({ name: 'a', createdAt: at(1), spec }, { name: 'b', createdAt: at(1), spec })).toEqual([
      'a',
      'b',
    ]);
    expect(await order({ name: 'a', createdAt: at(2), spec }, { name: 'b', createdAt: at(1), spec })).toEqual([
      'b',
      'a',
    ]);
  });

  it('each name the oldest one as the owner in their error, including the third', async () => {
    const bed = bedWith(1, 1);
    const spec = bed.spec();
    const names = ['first', 'second', 'third'];
    const outcomes = await outcomesOf(
      bed,
      names.map((name, age) => ({ name, createdAt: at(age), spec })),
    );
    const message =
      'the older object first selects the same node group (nodegroup games): delete one, or select another node group';
    for (const { problems, valid } of outcomes.slice(1)) {
      expect(problems).toEqual([{ path: 'spec.config', message }]);
      expect(valid).toMatchObject({ reason: 'ConflictingGameServerNode', message: `spec.config: ${message}` });
    }
  });

  it('are only reported as invalid if they name no pool at all', async () => {
    const objects = ['a', 'b'].map((name) => ({ name, createdAt: at(1), spec: null }));
    const outcomes = await outcomesOf(bedWith(1, 1), objects);
    expect(outcomes.map(({ valid }) => valid?.reason)).toEqual(['InvalidSpec', 'InvalidSpec']);
    for (const { valid, problems } of outcomes) expect(valid?.message).toContain(problems[0]?.message);
  });
});

it('names the shared node and its owner if two GameServerNodes select it by different labels', async () => {
  const bed = bedWith(1, 1, 'custom');
  bed.changeNode('n1', { labels: { role: 'game', zone: 'a' } });
  const [spec, hook] = [bed.spec(), { provider: 'custom' }];
  const by = (nodeSelector: string) => ({ ...spec, ...hook, config: { nodeSelector } });
  const outcomes = await outcomesOf(bed, [
    { name: 'old', createdAt: at(1), spec: by('role=game') },
    { name: 'new', createdAt: at(2), spec: by('zone=a') },
  ]);
  const message =
    'node n1 also belongs to the older object old: separate the node groups with config.nodeSelector, or delete one of the objects';
  expect(outcomes[0]?.problems).toEqual([]);
  expect(outcomes[1]?.problems).toEqual([{ path: 'spec.config', message }]);
});

it('acts on objects with hooks last, so that waiting for a hook delays no other object', async () => {
  const ordered: string[] = [];
  const bedOf = new Map<string, ScalerBed>();
  const names = [...Array.from({ length: 9 }, (_, n) => `hook${n}`), 'group'];
  for (const name of names) {
    const bed = bedWith(0, 1, name === 'group' ? 'eks' : 'custom');
    bed.world.intercept = async ({ operation }, act) => {
      if (operation === 'increase') ordered.push(name);
      return act();
    };
    bedOf.set(name, bed);
  }
  const of = (name: string): ScalerBed => bedOf.get(name) ?? bedWith(0, 0);
  const first = of('group');
  await reconcilePools(
    names.map((name, age) => {
      const spec = of(name).spec();
      const config = name === 'group' ? { nodegroup: 'games' } : { nodeSelector: `hook=${name}` };
      return { name, createdAt: at(age), spec: { ...spec, config } };
    }),
    {
      cluster: first.world.cluster,
      portsOf: (name) => ({ ledger: of(name).world.ledgerStore, provider: () => of(name).world.provider }),
      times: cronTimes,
      clock: () => first.now,
      deadline: (first.now + 50_000) as EpochMs,
    },
  );
  expect([...ordered].sort()).toEqual([...names].sort());
  expect(ordered.indexOf('group')).toBeLessThan(8);
  expect(ordered.at(-1)).toBe('hook8');
});

describe('a tick that cannot read everything reports that and changes nothing', () => {
  const withOrphan = (bed: ScalerBed) => {
    bed.changeNode('n2', { providerId: 'aws:///eu-west-1a/i-7' });
    return bed;
  };
  const auto = (bed: ScalerBed) => {
    bed.extra = { provider: 'auto' };
    return bed;
  };

  it.each<[what: string, WorldCall['operation'], bed: () => ScalerBed, subject: string]>([
    ['reading the provider again before a change', 'inspect', () => bedWith(2, 1), 'provider'],
    ['locating machines that the group does not have', 'locate', () => withOrphan(bedWith(2, 1)), 'provider'],
    ['reading the cluster to detect the provider', 'snapshot', () => auto(bedWith(2, 1)), 'cluster'],
    ['writing the detected provider to the ledger', 'writeLedger', () => auto(bedWith(2, 1)), 'ledger'],
  ])('if it fails at %s', async (_, operation, make, subject) => {
    const bed = make();
    const outcome = await bed.tick(failing(operation, 'unknown').intercept);
    expect(bed.takeLog().changes).toBe(0);
    expect(outcome?.status.degraded).toEqual(['ObservationFailed']);
    expect(outcome?.report).toEqual({
      actions: [],
      findings: [],
      outOfTime: false,
      errors: [{ operation: 'read', subject, code: 'unknown', message: `${operation} failed` }],
    });
  });

  it('if it fails to validate the provider', async () => {
    const outcome = await bedWith(2, 1).tick(failing('validate', 'unknown').intercept);
    expect(outcome?.problems).toEqual([{ path: 'spec.provider', message: 'unknown: validate failed' }]);
    expect(outcome?.status.conditions[0]).toMatchObject({
      status: 'False',
      reason: 'ProviderUnreachable',
      message: 'spec.provider: unknown: validate failed',
    });
  });
});

describe('the provider detected for provider auto', () => {
  it('is reported as unknown, with what to do', async () => {
    const bed = bedWith(0, 1);
    bed.extra = { provider: 'auto', config: {} };
    const outcome = await bed.tick(watching().intercept);
    const message = 'the node group has no node that shows its provider: set spec.provider';
    expect(outcome?.problems).toEqual([{ path: 'spec.provider', message }]);
  });

  it('is written once if it stays minikube', async () => {
    const bed = new ScalerBed('minikube', 1);
    bed.addNode();
    bed.extra = { provider: 'auto', config: {} };
    await bed.tick(watching().intercept);
    const { intercept, times } = watching();
    await bed.tick(intercept);
    expect({ writes: times('writeLedger'), known: bed.world.ledger.detectedProvider }).toEqual({
      writes: 0,
      known: 'minikube',
    });
  });
});

describe('the group is read again', () => {
  it.each<[string, (bed: ScalerBed) => void, number]>([
    ['not if only the ledger changes', (bed) => forgetful(bed), 0],
    ['if the pool is to be changed', (bed) => Object.assign(bed, { replicas: 2 }), 1],
  ])('%s', async (_, prepare, inspections) => {
    const bed = bedWith(1, 1);
    prepare(bed);
    const { intercept, times } = watching();
    await bed.tick(intercept);
    expect(times('inspect')).toBe(inspections);
  });

  /** Fills the ledger with a machine that is gone, and with an order to a hook that the object had before. */
  function forgetful(bed: ScalerBed): void {
    const pendingDeletions = [{ node: 'n9', uid: 'uid-n9', instance: 'i-9', since: bed.now }];
    const pendingIncrease = { count: 1, since: bed.now, baseline: [] };
    bed.world.ledger = { version: 1, pendingDeletions, pendingIncrease };
  }

  it('but no machine is looked up if the group has all labelled nodes', async () => {
    for (const kind of ['eks', 'custom'] as const) {
      const { intercept, times } = watching();
      await bedWith(1, 2, kind).tick(intercept);
      expect(times('locate')).toBe(0);
    }
  });
});

it('a completed tick has no findings and does not report that time ran out', async () => {
  const outcome = await bedWith(2, 1).tick(watching().intercept);
  expect(outcome?.report).toMatchObject({ outOfTime: false, findings: [], errors: [] });
});
