import { describe, expect, it } from 'vitest';
import { poolsText } from '../../../cli/scaler/view.ts';
import { blockedDrainText } from '../../../node-scaler/state/condition-texts.ts';
import type { EpochMs } from '../../../time.ts';
import { poolView } from '../groups/group-view.ts';
import { withTargetChanges } from '../groups/target-changes.ts';
import { findingsIn } from './why-node-group.ts';

const FRIDAY_NIGHT = Date.parse('2027-01-15T20:00:00+01:00') as EpochMs;
const weekdays = { name: 'weekdays', timezone: 'Europe/Berlin', cron: '0 8 * * MON-FRI', durationMinutes: 660 };
const SPEC = { replicas: 0, config: { nodegroup: 'a' }, schedules: [{ ...weekdays, replicas: 3, maxReplicas: 10 }] };
const VALID = { type: 'Valid', status: 'True', reason: 'Accepted' };

function viewOf(status: object, { spec = SPEC as object, generation = 1 } = {}) {
  const nodes = { active: 0, pending: 0, draining: 3 };
  const whole = {
    observedGeneration: 1,
    effectiveTarget: 0,
    targetSource: 'base',
    nodes,
    conditions: [VALID],
    ...status,
  };
  const object = { name: 'office', createdAt: FRIDAY_NIGHT, spec, generation };
  return withTargetChanges(poolView('office', whole, undefined, FRIDAY_NIGHT), object, FRIDAY_NIGHT);
}

const why = (view: ReturnType<typeof viewOf>, name = 'office') =>
  findingsIn({ cluster: 'eu/live', lastTick: FRIDAY_NIGHT, pools: [view] }, name, FRIDAY_NIGHT).map(({ says }) => says);

describe('the explanation of a node group', () => {
  it('names the schedule that closed, and the next change in its time zone', () => {
    expect(why(viewOf({})).slice(1)).toEqual([
      'Last change in the timetable: on Fri 2027-01-15 19:00 +01:00 Europe/Berlin, schedule weekdays closed, which set the target to 0.',
      'Next change: on Mon 2027-01-18 08:00 +01:00 Europe/Berlin, schedule weekdays opens, which sets the target to 3 (up to 10 if pods wait).',
    ]);
    expect(poolsText([viewOf({})])).toContain('3 to 10 at Mon 2027-01-18 08:00 +01:00 Europe/Berlin');
  });

  it('shows an override that no tick has seen yet, and its end', () => {
    const override = { name: 'manual', replicas: 4, start: '2027-01-15T19:00:00Z', end: '2027-01-15T19:10:00Z' };
    const text = poolsText([viewOf({}, { spec: { ...SPEC, overrides: [override] }, generation: 2 })]);
    expect(text).toContain('0 at Fri 2027-01-15 20:10 +01:00 Europe/Berlin');
    expect(text).toContain('office: the spec has changed since the last tick, and now asks for 4 nodes (override)');
  });

  it('predicts nothing from a spec that the node scaler does not follow', () => {
    const conditions = [{ type: 'Valid', status: 'False', reason: 'InvalidConfig', message: 'no such group' }];
    expect(why(viewOf({ conditions })).join()).not.toContain('change');
  });

  it('says that no tick has run since a change', () => {
    const cluster = { cluster: 'eu/live', lastTick: (FRIDAY_NIGHT - 3_630_000) as EpochMs, pools: [viewOf({})] };
    expect(findingsIn(cluster, 'office', FRIDAY_NIGHT)[1]?.says).toMatch(/closed.*No tick has run since\.$/);
  });

  it('knows a node that is on hold', () => {
    const view = viewOf({ holds: [{ node: 'n1', reason: 'on hold: debug' }] });
    expect(why(view, 'n1')).toEqual([expect.stringMatching(/^Node n1 .* is held: on hold: debug/)]);
  });

  it.each(['office', 'n1'])('gives each cause once if asked for %s, and speaks of no games', (name) => {
    const [budget, balancers] = ['a disruption budget prevents it', 'it is leaving its load balancers'];
    const message = blockedDrainText('n1', '20 min', budget);
    const conditions = [VALID, { type: 'Degraded', status: 'True', reason: 'DrainBlocked', message }];
    const drains = [budget, balancers, balancers, undefined].map((waitsFor, at) => ({ node: `n${at + 1}`, waitsFor }));
    const text = why(viewOf({ conditions, drains }), name).join('\n');
    const times = (words: string) => text.split(words).length - 1;
    expect([times(budget), times(balancers), times('game')]).toEqual([1, name === 'n1' ? 0 : 1, 0]);
  });
});
