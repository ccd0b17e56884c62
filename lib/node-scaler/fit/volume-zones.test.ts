import { expect, test } from 'vitest';
import type { EpochMs } from '../../time.ts';
import type { Constraints } from '../state/observation.ts';
import { withVolumeZones } from './volume-zones.ts';

const is = (key: string, ...values: string[]) => ({ key, operator: 'In', values });
const ebs = (zone: string) => [[is('topology.ebs.csi.aws.com/zone', zone)]];
const OLD = 'failure-domain.beta.kubernetes.io';
const AZURE = 'topology.disk.csi.azure.com/zone';

test.each<[string, (Constraints['affinity'] | 'unbound')[], string[] | 'any' | undefined]>([
  ['an EBS volume', [ebs('a')], ['a']],
  ['an old volume', [[[is(`${OLD}/region`, 'r'), is(`${OLD}/zone`, 'a')]]], ['a']],
  ['a regional disk', [[[is('topology.gke.io/zone', 'a')], [is('topology.gke.io/zone', 'b')]]], ['a', 'b']],
  ['a redundant Azure disk', [[[is(AZURE, 'a')], [is(AZURE, '')]]], undefined],
  ['a driver with its own zones', [[[is('storage.example.com/zone', 'rack-1')]]], undefined],
  ['a local volume', [[[is('kubernetes.io/hostname', 'n')]]], undefined],
  ['EFS', [undefined], 'any'],
  ['EFS and EBS', [undefined, ebs('a')], ['a']],
  ['EFS and an unbound claim', [undefined, 'unbound'], undefined],
  ['volumes in two zones', [ebs('a'), ebs('b')], []],
])('the zones of a Pending pod with %s', (_, affinities, expected) => {
  const volumes = affinities.flatMap((affinity, at) =>
    affinity === 'unbound' ? [] : [{ claim: `shop/${at}`, isLocal: false, driver: 'csi', affinity }],
  );
  const waiting = { nodeSelector: {}, tolerations: [], since: 0 as EpochMs };
  const claims = Object.keys(affinities);
  const [pod] = withVolumeZones([{ namespace: 'shop', name: 'db', labels: {}, phase: '', claims, waiting }], volumes);
  expect(pod?.waiting?.volumesFitAnyZone ? 'any' : pod?.waiting?.volumeZones).toEqual(expected);
});
