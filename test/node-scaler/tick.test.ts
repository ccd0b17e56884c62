import { describe, expect, it } from 'vitest';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { EpochMs } from '../../lib/time.ts';
import { OBJECT, ScalerBed } from '../beds/scaler.ts';
import { failingOnce } from '../doubles/scaler/faults.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

/** Tests behaviour of a tick that the case files and random histories do not show. */

function bedWith(nodes: number, replicas: number, kind: 'eks' | 'custom' | 'minikube' = 'eks'): ScalerBed {
  const bed = new ScalerBed(kind, replicas);
  for (let at = 0; at < nodes; at++) bed.addNode();
  return bed;
}

const untouched: Intercept = async (_, act) => act();

async function conditionAfter(bed: ScalerBed, type: string): Promise<string | undefined> {
  const outcome = await bed.tick(untouched);
  return outcome?.status.conditions.find((condition) => condition.type === type)?.reason;
}

describe('a schedule beyond the limits of the group', () => {
  const evening = { name: 'evening', timezone: 'UTC', cron: '0 17 * * FRI', durationMinutes: 60, replicas: 21 };

  it.each([false, true])('is reported from the first tick on, and stops nothing (paused: %s)', async (paused) => {
    const bed = bedWith(3, 3);
    bed.extra = { schedules: [evening], paused };
    const outcome = await bed.tick(untouched);
    const [valid, , clamped] = outcome?.status.conditions ?? [];
    expect(valid).toMatchObject({
      type: 'Valid',
      status: 'True',
      reason: 'Accepted',
      message: expect.stringContaining('group\'s maximum of 20: schedule "evening" (21).'),
    });
    // The schedule is not open yet.
    expect(clamped).toMatchObject({ type: 'TargetClamped', status: 'False' });
    expect(bed.takeLog().changes).toBe(0);
  });

  it('is not reported if the provider has no limits', async () => {
    const bed = bedWith(3, 3, 'custom');
    bed.extra = { schedules: [evening] };
    const outcome = await bed.tick(untouched);
    expect(outcome?.status.conditions[0]).toMatchObject({
      type: 'Valid',
      status: 'True',
      message: expect.stringMatching(/^the node group selects every node of the cluster[^;]*$/),
    });
  });
});

describe('nothing is changed', () => {
  it('for a paused GameServerNode, which still shows its target', async () => {
    const bed = bedWith(3, 1);
    bed.extra = { paused: true };
    const outcome = await bed.tick();
    expect(bed.takeLog().changes).toBe(0);
    expect(outcome?.status).toMatchObject({ effectiveTarget: 1, nodes: { active: 3 } });
    expect(await conditionAfter(bed, 'AtTarget')).toBe('Paused');
  });

  it('for an invalid GameServerNode, not even to finish a drain', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    bed.extra = { grpcHook: { address: 'a:1', caBundle: 'LS0tLS1CRUdJTg==' } };
    expect(await conditionAfter(bed, 'Valid')).toBe('InvalidSpec');
    expect(bed.takeLog().changes).toBe(0);
  });

  it.each(['validate', 'describe', 'snapshot', 'readLedger'] as const)('if the call %s fails', async (operation) => {
    const bed = bedWith(3, 1);
    const outcome = await bed.tick(failingOnce(operation, '500'));
    expect(bed.takeLog().changes).toBe(0);
    const reasons = outcome?.status.conditions.map(({ reason }) => reason);
    expect(reasons).toContain(operation === 'validate' ? 'ProviderUnreachable' : 'ObservationFailed');
  });

  it.each([
    ['missing', undefined],
    ['not a time', 'game 12'],
    ['a time that is far ahead', '2999-01-01T00:00:00Z'],
    ['a time that no status could show', '+275760-09-13T00:00:00.000Z'],
  ])(
    'on a node whose cordoned-at annotation is %s, until a tick has rewritten it and time has passed',
    async (_, at) => {
      const bed = bedWith(2, 1);
      const annotations = {
        [NODE_ANNOTATIONS.cordonedBy]: OBJECT,
        ...(at === undefined ? {} : { [NODE_ANNOTATIONS.cordonedAt]: at }),
      };
      bed.changeNode('n2', { unschedulable: true, annotations });
      const outcome = await bed.tick(untouched);
      expect(outcome?.status.drains).toEqual([{ node: 'n2', since: bed.now, protectedServers: 0, gamePods: 0 }]);
      expect(bed.world.nodes.get('n2')?.annotations[NODE_ANNOTATIONS.cordonedAt]).toBe(new Date(bed.now).toISOString());
      expect(bed.takeLog().instancesDeleted).toEqual([]);
      bed.now = (bed.now + 60_000) as EpochMs;
      await bed.tick(untouched);
      expect(bed.world.nodes.has('n2')).toBe(false);
    },
  );

  it('after a call is denied for a missing permission, which is reported as AccessDenied', async () => {
    const bed = bedWith(4, 2);
    const outcome = await bed.tick(failingOnce('cordon', '403'));
    expect(bed.takeLog().changes).toBe(0);
    expect(outcome?.status.conditions.at(-1)).toMatchObject({
      type: 'Degraded',
      status: 'True',
      reason: 'AccessDenied',
    });
  });

  it('after the deadline, and the report says that time ran out', async () => {
    const bed = bedWith(3, 1);
    const outcome = await bed.tick(untouched, 0);
    expect(bed.takeLog().changes).toBe(0);
    expect(outcome?.report.outOfTime).toBe(true);
  });

  it('on a cordoned node that another tool is about to remove', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    bed.addServer('n2', 'Ready');
    bed.changeNode('n2', { taints: [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }] });
    await bed.tick();
    expect(bed.takeLog().changes).toBe(0);
  });

  it('on a node that another GameServerNode cordoned', async () => {
    const bed = bedWith(2, 2);
    bed.drain('n2');
    const annotations = {
      [NODE_ANNOTATIONS.cordonedBy]: 'another',
      [NODE_ANNOTATIONS.cordonedAt]: '2026-01-15T11:00:00Z',
    };
    bed.changeNode('n2', { annotations });
    await bed.tick();
    expect(bed.takeLog()).toMatchObject({ uncordoned: [], nodesDeleted: [], increaseBy: 1 });
  });
});

describe('the annotations of a cordon', () => {
  it('are removed if somebody uncordoned the node, so that a later cordon is not taken for one of the scaler', async () => {
    const bed = bedWith(2, 2);
    bed.drain('n2');
    bed.changeNode('n2', { unschedulable: false });
    await bed.tick();
    expect(bed.world.nodes.get('n2')?.annotations).toEqual({});
    bed.changeNode('n2', { unschedulable: true });
    bed.now = (bed.now + 600_000) as EpochMs;
    await bed.tick();
    expect(bed.takeLog()).toMatchObject({ uncordoned: [], nodesDeleted: [] });
  });

  it('get a time if it is missing, and the node is removed 30 seconds later', async () => {
    const bed = bedWith(2, 1);
    bed.changeNode('n2', { unschedulable: true, annotations: { [NODE_ANNOTATIONS.cordonedBy]: OBJECT } });
    await bed.tick();
    expect(bed.takeLog().nodesDeleted).toEqual([]);
    bed.now = (bed.now + 30_000) as EpochMs;
    await bed.tick();
    expect(bed.takeLog().nodesDeleted).toEqual(['n2']);
  });

  it('are reset if the machine could not be terminated, and the node may be uncordoned', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    await bed.tick(failingOnce('providerDelete', 'ValidationError'));
    expect(bed.world.nodes.get('n2')?.annotations[NODE_ANNOTATIONS.pendingDelete]).toBeUndefined();
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
    bed.replicas = 2;
    await bed.tick(untouched);
    expect(bed.takeLog().uncordoned).toEqual(['n2']);
  });

  it('stay if it is unknown whether the machine was terminated, and the node is not uncordoned', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    await bed.tick(failingOnce('providerDelete', 'Timeout'));
    expect(bed.world.nodes.get('n2')?.annotations[NODE_ANNOTATIONS.pendingDelete]).toBe('i-2');
    expect(bed.world.ledger.pendingDeletions).toMatchObject([{ node: 'n2', uid: 'uid-n2', instance: 'i-2' }]);
    bed.replicas = 2;
    await bed.tick(untouched);
    expect(bed.takeLog()).toMatchObject({ uncordoned: [], nodesDeleted: ['n2'], instancesDeleted: ['i-2'] });
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
  });
});

describe('requests for machines', () => {
  it('that a hook rejects leave the earlier scale-up in the ledger', async () => {
    const bed = bedWith(1, 3, 'custom');
    await bed.tick();
    const before = bed.world.ledger.pendingIncrease;
    bed.replicas = 5;
    await bed.tick(failingOnce('increase', 'RESOURCE_EXHAUSTED'));
    expect(bed.world.ledger.pendingIncrease).toEqual(before);
  });

  it('that a hook may have received are not repeated for 15 minutes', async () => {
    const bed = bedWith(1, 3, 'custom');
    await bed.tick(failingOnce('increase', 'DEADLINE_EXCEEDED'));
    await bed.tick(untouched);
    expect(bed.takeLog().increaseBy).toBe(0);
    bed.now = (bed.now + 15 * 60_000) as EpochMs;
    await bed.tick();
    expect(bed.takeLog().increaseBy).toBe(2);
  });

  it('stop at the maximum of the group', async () => {
    const bed = bedWith(2, 6);
    if (bed.world.group) bed.world.group = { ...bed.world.group, max: 4 };
    bed.changeNode('n2', { unschedulable: true });
    expect(await conditionAfter(bed, 'Degraded')).toBe('AtProviderMaximum');
    expect(bed.takeLog().increaseBy).toBe(2);
  });
});

describe('scaling down', () => {
  it('cordons nothing while Terminate is suspended, because no node could be removed', async () => {
    const bed = bedWith(3, 1);
    if (bed.world.group) bed.world.group = { ...bed.world.group, terminateSuspended: true };
    expect(await conditionAfter(bed, 'Degraded')).toBe('TerminateSuspended');
    expect(bed.takeLog().changes).toBe(0);
  });

  it('deletes at most maxGameServerDeletesPerTick servers in a tick', async () => {
    const bed = bedWith(2, 1);
    bed.limit = 2;
    for (let at = 0; at < 3; at++) bed.addServer('n1', 'Ready');
    for (let at = 0; at < 4; at++) bed.addServer('n2', 'Ready');
    await bed.tick();
    expect(bed.takeLog().gameServersDeleted).toHaveLength(2);
    await bed.tick();
    expect(bed.takeLog().gameServersDeleted).toHaveLength(1);
  });

  it('keeps servers in an unknown state', async () => {
    const bed = bedWith(2, 1);
    bed.addServer('n1', 'Allocated');
    bed.addServer('n1', 'Allocated');
    bed.addServer('n2', 'Migrating');
    bed.drain('n2');
    await bed.tick();
    expect(bed.takeLog().changes).toBe(0);
  });

  it('begins with nodes that are ineligible in Berth, whatever runs on them', async () => {
    const bed = bedWith(3, 2);
    bed.addServer('n2', 'Allocated');
    bed.changeNode('n2', { ineligible: true });
    await bed.tick();
    expect(bed.takeLog().cordoned).toEqual(['n2']);
  });
});

describe('ineligible nodes that are to be replaced', () => {
  it('are cordoned once the replacement has joined, and are not uncordoned', async () => {
    const bed = bedWith(2, 2);
    bed.extra = { config: { nodegroup: 'games', pool: 'eu', replaceIneligible: 'true' } };
    bed.changeNode('n2', { ineligible: true });
    await bed.tick();
    expect(bed.takeLog()).toMatchObject({ increaseBy: 1, cordoned: [] });
    bed.addNode({ grow: false });
    await bed.tick();
    expect(bed.takeLog()).toMatchObject({ increaseBy: 0, cordoned: ['n2'] });
    bed.replicas = 3;
    await bed.tick();
    expect(bed.takeLog()).toMatchObject({ increaseBy: 1, uncordoned: [] });
  });
});

describe('a machine that is to be terminated and whose node is gone', () => {
  const entry = { node: 'n2', uid: 'uid-n2', instance: 'i-2', since: 0 as EpochMs };

  it('is not terminated while games may run on it', async () => {
    const bed = bedWith(2, 1);
    bed.addServer('n2', 'Allocated');
    bed.world.nodes.delete('n2');
    bed.world.ledger = { version: 1, pendingDeletions: [entry] };
    await bed.tick();
    expect(bed.takeLog().instancesDeleted).toEqual([]);
    bed.world.pods.clear();
    await bed.tick();
    expect(bed.takeLog().instancesDeleted).toEqual(['i-2']);
  });

  it('is left alone if it has registered again under another uid', async () => {
    const bed = bedWith(2, 2);
    bed.changeNode('n2', { uid: 'uid-again' });
    bed.world.ledger = { version: 1, pendingDeletions: [entry] };
    await bed.tick();
    expect(bed.takeLog().changes).toBe(0);
    expect(bed.world.ledger.pendingDeletions).toEqual([]);
  });
});

it('shows the oldest drains if there are more than the status has room for', async () => {
  const bed = bedWith(505, 0);
  for (let at = 1; at <= 505; at++) {
    bed.drain(`n${at}`, at);
    bed.addServer(`n${at}`, 'Allocated');
  }
  const { drains = [], nodes } = (await bed.tick(untouched))?.status ?? {};
  expect(nodes?.draining).toBe(505);
  expect(drains).toHaveLength(500);
  expect([drains[0]?.node, drains[499]?.node]).toEqual(['n505', 'n6']);
});

describe('provider auto', () => {
  const auto = (bed: ScalerBed) => {
    bed.extra = { provider: 'auto' };
    return bed;
  };

  it('is detected from the nodes, and stored for when there are none', async () => {
    const bed = auto(bedWith(1, 2));
    await bed.tick();
    expect(bed.world.ledger.detectedProvider).toBe('eks');
    bed.world.nodes.clear();
    expect(await conditionAfter(bed, 'Valid')).toBe('Accepted');
  });

  it.each([
    ['nodes of an unsupported provider', ['gce://p/z/n']],
    ['nodes of several providers', ['aws:///a/i-1', '']],
  ])('is unknown with %s', async (_, providerIds) => {
    const bed = auto(bedWith(providerIds.length, 2));
    for (const [at, providerId] of providerIds.entries()) bed.changeNode(`n${at + 1}`, { providerId });
    expect(await conditionAfter(bed, 'Valid')).toBe('UnknownProvider');
    expect(bed.takeLog().changes).toBe(0);
  });
});

it('a tick with nothing to do only makes the calls that read its data', async () => {
  const bed = bedWith(3, 3);
  bed.addServer('n1', 'Allocated');
  const calls: string[] = [];
  await bed.tick(async ({ operation }, act) => {
    calls.push(operation);
    return act();
  });
  expect(calls).toEqual(['readLedger', 'validate', 'describe', 'snapshot']);
});

describe('the status shows unfinished work', () => {
  it('of a scale-up request to a hook, already in the tick that sends it', async () => {
    const bed = bedWith(1, 4, 'custom');
    expect((await bed.tick())?.status.pendingIncrease).toEqual({ count: 3, since: bed.now });
  });

  it('of a machine until its termination is certain', async () => {
    const bed = bedWith(2, 1);
    bed.drain('n2');
    const unanswered = failingOnce('providerDelete', 'Timeout');
    const { status } = (await bed.tick(unanswered)) ?? {};
    expect(status?.pendingDeletions).toEqual([{ node: 'n2', instance: 'i-2', since: bed.now }]);
    expect((await bed.tick(untouched))?.status.pendingDeletions).toBeUndefined();
  });
});
