import { expect, it } from 'vitest';
import { readRows } from '../nights/table.ts';
import { sized } from '../support/tries.ts';
import { INCIDENTS } from './cases.ts';
import { playRow, TABLE } from './table.ts';

/** CI plays these scenes with each shortage. */
const IN_CI = [
  ...['always+office/plain/growth', 'always+office/volumes/spot', 'office+always/volumes/wake'],
  ...['office+office/plain/wake', 'office+early/plain/growth', 'weekends+office/plain/growth'],
  ...['one-office/volumes/wake', 'one-always/volumes/spot', 'zones-office/volumes/wake'],
  ...['list-always/volumes/spot', 'listed-zones/volumes/wake'],
];
const rows = readRows(TABLE);
const sample = INCIDENTS.filter(({ name }) => IN_CI.some((scene) => name.startsWith(scene)));

it('the table has one row for each incident, including those that CI runs', () => {
  expect([...rows.keys()]).toEqual(INCIDENTS.map(({ name }) => name));
  expect(sample).toHaveLength(4 * IN_CI.length);
});

it.each(sized(sample, INCIDENTS))(
  'the incident $name has the result that `npm run incidents` has recorded',
  async (incident) => {
    expect(await playRow(incident)).toBe(rows.get(incident.name));
  },
);
