import { expect, it } from 'vitest';
import { readRows } from '../nights/table.ts';
import { sized } from '../support/tries.ts';
import { CASES, playRow, TABLE } from './table.ts';

/** CI plays these scenes with each shortage. */
const IN_CI = [
  ...['always+office/plain/growth', 'always+office/volumes/spot', 'office+always/volumes/wake'],
  ...['office+office/plain/wake', 'office+early/plain/growth', 'weekends+office/plain/growth'],
  ...['one-office/volumes/wake', 'one-always/volumes/spot', 'zones-office/volumes/wake'],
  ...['list-always/volumes/spot', 'listed-zones/volumes/wake'],
];
const OUTAGES_IN_CI = [
  'outage/plain/wake/join-never/15',
  'outage/data/drain/silent-nodes/4',
  'outage/data/drain/silent-zone/30',
  'outage/karpenter/drain/silent-nodes/4',
  'outage/services/closing/webhook/60',
  'outage/services/closing/refused-pods/60',
  'outage/plain/wake/quota/4',
  'outage/data/drain/api-server/4',
  'outage/data/drain/auto-scaling/4',
  'outage/data/drain/dynamodb/4',
  'outage/databases/peak/maintenance/90',
  'outage/databases/peak/rotation/90',
  'outage/databases/peak/not-ready/90',
  'outage/databases/peak/disk-pressure/6',
  'outage/databases/peak/zone-shortage/180',
  'outage/shrinking-databases/closing/jobs-in-one-zone/30',
];
const rows = readRows(TABLE);
const sample = CASES.filter(
  ({ name }) => OUTAGES_IN_CI.includes(name) || IN_CI.some((scene) => name.startsWith(scene)),
);

it('the table has one row for each incident, including those that CI runs', () => {
  expect([...rows.keys()]).toEqual(CASES.map(({ name }) => name));
  expect(sample).toHaveLength(4 * IN_CI.length + OUTAGES_IN_CI.length);
});

it.each(sized(sample, CASES))(
  'the incident $name has the result that `npm run incidents` has recorded',
  async (incident) => {
    expect(await playRow(incident)).toBe(rows.get(incident.name));
  },
);
