import { describe, expect, it } from 'vitest';
import type { DrainEvent } from '../../lib/node-scaler/report/drain-history.ts';
import { ClusterBed, MINUTE_MS } from '../beds/scaler-cluster.ts';

async function eventsOf(bed: ClusterBed, minutes = 1): Promise<DrainEvent[]> {
  const events: DrainEvent[] = [];
  for (let minute = 0; minute < minutes; minute++) {
    bed.later(MINUTE_MS);
    const outcome = await bed.run();
    if (outcome.kind === 'done') events.push(...outcome.objects.flatMap(({ history = [] }) => history));
  }
  return events;
}

const linesOf = (events: readonly DrainEvent[]) =>
  events.map(({ kind, level, message }) => `${level} ${kind}: ${message}`);

describe('the stored events of a drain', () => {
  it('record each stage of a scale-down to zero once, with the pod and the cause', async () => {
    const bed = new ClusterBed();
    [bed.replicas, bed.extra] = [0, { ignoreBudgetsAtZero: true, evictionSeconds: 120 }];
    const game = bed.addServer('n1', 'Allocated');
    bed.addPod('n2', 'web');
    bed.addPod('n2', 'db');
    bed.world.budgeted.add('db');
    const events = await eventsOf(bed, 2);
    bed.removeServer('web');
    events.push(...(await eventsOf(bed, 2)));
    bed.removeServer('db');
    events.push(...(await eventsOf(bed, 8)));
    expect(linesOf(events)).toEqual([
      'info node-cordoned: Node n2 of node group game was cordoned (the target is 0 nodes).',
      'info node-cordoned: Node n1 of node group game was cordoned (the target is 0 nodes).',
      'info pods-evicted: Node n2 of node group game had 1 pod evicted for its drain: default/web.',
      `info drain-blocked: Node n1 of node group game cannot be removed yet: 1 server with a session (default/${game}).`,
      expect.stringMatching(/^info drain-blocked: Node n2 .*: a disruption budget .*\(default\/db\)/),
      'info pods-evicted: Node n2 of node group game had 1 pod deleted, because ignoreBudgetsAtZero overruled a refused eviction: default/db.',
      'info node-removed: Node n2 of node group game was removed (the target is 0 nodes), and its machine i-2 was terminated.',
    ]);
    expect(events[0]).toMatchObject({ group: 'game', nodeId: 'n2' });
  });

  it('name the pods that are killed with their machine', async () => {
    const bed = new ClusterBed();
    [bed.replicas, bed.extra] = [0, { ignoreBudgetsAtZero: true, evictionSeconds: 120 }];
    bed.addPod('n2', 'db');
    bed.world.budgeted.add('db');
    bed.world.mayDeletePods = false;
    expect(linesOf(await eventsOf(bed, 5)).at(-1)).toMatch(
      /These pods ended with it, without an eviction: default\/db\.$/,
    );
  });

  it('warn once when a drain is reported as blocked, and begin again with the next cordon', async () => {
    const bed = new ClusterBed();
    [bed.replicas, bed.extra] = [1, { drainWarningSeconds: 300 }];
    for (const node of ['n1', 'n2']) bed.addServer(node, 'Allocated');
    const kindsOf = async (minutes: number) => (await eventsOf(bed, minutes)).map((one) => `${one.level} ${one.kind}`);
    expect(await kindsOf(10)).toEqual(['info node-cordoned', 'info drain-blocked', 'warning drain-blocked']);
    bed.replicas = 2;
    expect(await kindsOf(1)).toEqual(['info node-uncordoned']);
    bed.replicas = 1;
    expect(await kindsOf(2)).toEqual(['info node-cordoned', 'info drain-blocked']);
  });

  it('do not report a drain as blocked in the tick that cancels it', async () => {
    const bed = new ClusterBed();
    bed.addServer('n2', 'Allocated');
    bed.drain('n2');
    expect((await eventsOf(bed)).map(({ kind }) => kind)).toEqual(['node-uncordoned']);
  });

  it('warn if the last ready replica of a workload is evicted', async () => {
    const bed = new ClusterBed();
    [bed.replicas, bed.extra] = [1, { evictionSeconds: 60 }];
    bed.drain('n2');
    for (const node of ['n1', 'n2']) bed.addPod(node, `on-${node}`, { ownerName: 'api', ready: node === 'n2' });
    expect(linesOf(await eventsOf(bed, 2))).toContainEqual(
      expect.stringMatching(/^warning pods-evicted: Node n2 .*last ready replicas .*default\/on-n2/),
    );
  });

  it('sum up a large drain', async () => {
    const bed = new ClusterBed();
    bed.replicas = 0;
    for (let at = 0; at < 18; at++) bed.addNode();
    expect(linesOf(await eventsOf(bed, 3))).toEqual([
      expect.stringMatching(
        /^info node-cordoned: 20 nodes of node group game were cordoned: n1, n10, n11 and 17 more\./,
      ),
      expect.stringMatching(/^info node-removed: 20 nodes .* For example, n1 was removed/),
    ]);
  });
});
