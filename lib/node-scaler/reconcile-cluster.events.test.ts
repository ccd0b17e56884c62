import { beforeEach, describe, expect, test } from 'vitest';
import { OBJECT } from '../../test/beds/scaler.ts';
import { ClusterBed, MINUTE_MS } from '../../test/beds/scaler-cluster.ts';

let bed: ClusterBed;

beforeEach(() => {
  bed = new ClusterBed();
});

describe('events in the cluster', () => {
  test('report cordoned, uncordoned and ordered nodes', async () => {
    bed.replicas = 1;
    await bed.run();
    expect(bed.takeEvents()).toEqual(['Normal NodeCordoned']);
    bed.later(MINUTE_MS);
    bed.replicas = 4;
    await bed.run();
    expect(bed.takeEvents()).toEqual(['Normal NodeUncordoned', 'Normal NodesOrdered']);
  });

  test('report terminated machines and removed nodes, about the right object', async () => {
    bed.replicas = 1;
    await bed.run();
    bed.takeEvents();
    bed.later(MINUTE_MS);
    await bed.run();
    expect(bed.events).toMatchObject([
      { reason: 'MachineEnded', object: { name: OBJECT, uid: `uid-${OBJECT}` }, at: bed.now },
      { reason: 'NodeRemoved', message: expect.stringMatching(/^node n\d is removed: .*above its target/) },
    ]);
  });

  test('report a blocked drain once, and its end', async () => {
    const server = bed.addServer('n1', 'Allocated');
    bed.addServer('n2', 'Allocated');
    bed.extra = { drainWarningSeconds: 60 };
    bed.replicas = 0;
    await bed.run();
    bed.takeEvents();
    for (let minute = 0; minute < 3; minute++) {
      bed.later(MINUTE_MS);
      await bed.run();
    }
    expect(bed.takeEvents()).toEqual(['Warning DrainBlocked']);
    bed.removeServer(server);
    bed.replicas = 2;
    bed.later(MINUTE_MS);
    await bed.run();
    expect(bed.takeEvents()).toContain('Normal Recovered');
  });

  test('that cannot be written cause no other failure', async () => {
    bed.reject('createEvent');
    bed.replicas = 1;
    expect(await bed.run()).toMatchObject({ kind: 'done', errors: [{ operation: 'event', code: '500' }] });
    expect(bed.condition('AtTarget')).toMatchObject({ reason: 'ScalingDown' });
  });
});
