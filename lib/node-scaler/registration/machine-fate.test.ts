import { describe, expect, it } from 'vitest';
import { aGroup, aNode, aSnapshot } from '../../../test/beds/scaler-plain.ts';
import { BOUNDS } from '../../settings/settings.ts';
import type { Action } from '../state/actions.ts';
import type { ObservedNode, RegisteredNode } from '../state/observation.ts';
import { type FateView, type MachineFate, machineFateOf, machinesToLocate } from './machine-fate.ts';
import { BERTH_LABELS, isMachineOf, registrarOf, specOf } from './node-spec.ts';
import { planRegistration } from './plan.ts';

/** Tests what has become of the machine of a registered node, and with which spec a node is registered. */

const OURS = registrarOf('prod', 'game');

/** The registration of n1. Its machine is i-1 unless `labels` say otherwise. */
function registered(fields: Partial<RegisteredNode> = {}): RegisteredNode {
  const labels = { [BERTH_LABELS.registeredBy]: OURS, [BERTH_LABELS.instance]: 'i-1', [BERTH_LABELS.uid]: 'uid-n1' };
  const state = { status: 'ready', drain: false, ineligible: false, revision: 1 } as const;
  return { nodeId: 'n1', capacity: {}, labels, ...state, ...fields };
}

/** The same with a provider that has no instance ids. */
const bare = registered({ labels: { [BERTH_LABELS.uid]: 'uid-n1', [BERTH_LABELS.machine]: 'a' } });

function fate(one: RegisteredNode, nodes: readonly ObservedNode[], view: Partial<FateView> = {}): MachineFate {
  const nothing = { actions: [], locations: new Map(), ended: [] };
  return machineFateOf(one, { snapshot: aSnapshot({ nodes }), ...nothing, ...view });
}

describe('the machine of a registered node', () => {
  const deleted = (node: string): Action => ({ kind: 'node-deleted', node });

  it('counts as terminated, if the node still exists, only when this tick deleted the node', () => {
    expect(fate(registered(), [aNode('n1')])).toBe('elsewhere');
    expect(fate(registered(), [aNode('n1')], { actions: [deleted('n1')] })).toBe('ended');
    expect(fate(registered(), [aNode('n1')], { actions: [deleted('n2'), { kind: 'cordoned', node: 'n1' }] })).toBe(
      'elsewhere',
    );
  });

  it('counts as terminated if this or an earlier tick terminated it, whatever its node was called', () => {
    const ended: Action = { kind: 'machine-ended', node: 'n7', instance: 'i-1' };
    expect(fate(registered(), [], { actions: [ended] })).toBe('ended');
    expect(fate(registered(), [], { actions: [{ ...ended, instance: 'i-7' }] })).toBe('unknown');
    expect(fate(bare, [], { ended: ['uid-n1'] })).toBe('ended');
  });

  it('does not count as terminated just because another machine without an instance id was', () => {
    expect(fate(bare, [], { actions: [{ kind: 'machine-ended', node: 'n7' }] })).toBe('unknown');
  });

  it.each([
    ['Terminating', 'ended'],
    ['Terminated', 'ended'],
    ['InService', 'unsure'],
    ['Standby', 'unsure'],
    ['Detaching', 'unsure'],
    // An unknown state proves nothing.
    ['Warmed:Terminating', 'unsure'],
  ])('whose node is gone, in state %s in its group, counts as %s', (state, expected) => {
    const group = aGroup([], { instances: new Map([['i-1', state]]) });
    expect(fate(registered(), [], { group, locations: new Map([['i-1', 'gone']]) })).toBe(expected);
  });

  it.each([
    ['gone', 'ended'],
    ['here', 'unsure'],
    ['elsewhere', 'unsure'],
  ] as const)('whose node is gone, located as %s, counts as %s', (where, expected) => {
    expect(fate(registered(), [], { group: aGroup([]), locations: new Map([['i-1', where]]) })).toBe(expected);
  });

  it('counts as unknown if it is unclear whether a node of its name is the same machine', () => {
    expect(fate(bare, [aNode('n1', { uid: 'uid-other', providerId: '' })])).toBe('unknown');
  });

  it('whose node name was taken over counts as terminated, unless its group shows that it may run', () => {
    const other = aNode('n1', { uid: 'uid-other', providerId: '', machineId: 'b' });
    expect(fate(bare, [other])).toBe('ended');
    const taken = [aNode('n1', { uid: 'uid-other', providerId: 'aws:///eu-west-1a/i-9' })];
    const group = aGroup([], { instances: new Map([['i-1', 'Standby']]) });
    expect(fate(registered(), taken, { group })).toBe('unsure');
    expect(fate(registered(), taken)).toBe('ended');
  });
});

it('locates only machines that neither the group nor an existing node shows', () => {
  const labels = (instance: string) => ({ [BERTH_LABELS.instance]: instance });
  const all = [
    registered(),
    registered({ nodeId: 'n2', labels: labels('i-2') }),
    registered({ nodeId: 'n3', labels: {} }),
    registered({ nodeId: 'n4', labels: labels('i-4') }),
    registered({ nodeId: 'n5', labels: labels('i-5') }),
  ];
  const moved = aNode('n4', { uid: 'uid-other', providerId: 'aws:///eu-west-1a/i-9' });
  const snapshot = aSnapshot({ nodes: [aNode('n2'), moved] });
  expect(machinesToLocate(all, { snapshot, group: aGroup(['n1']) })).toEqual(['i-4', 'i-5']);
  expect(machinesToLocate(all, { snapshot })).toEqual(['i-1', 'i-4', 'i-5']);
});

describe('a node is registered with', () => {
  const spec = (fields: Partial<ObservedNode>) =>
    specOf({ node: aNode('n1', fields), drain: false }, 'eu', OURS, undefined);
  const foreign = (fields: Partial<ObservedNode>) =>
    Object.keys(spec(fields).labels ?? {}).filter((name) => !Object.values<string>(BERTH_LABELS).includes(name));

  it('the labels that fit, the first by name if there are too many', () => {
    const names = Array.from({ length: BOUNDS.labelsPerNode }, (_, at) => `l${String(at).padStart(3, '0')}`);
    const shuffled = [...names.slice(20), ...names.slice(0, 20).reverse()];
    const kept = foreign({ labels: Object.fromEntries(shuffled.map((name) => [name, '1'])) });
    expect(kept.length).toBeLessThan(names.length);
    expect(kept).toEqual(names.slice(0, kept.length));
  });

  it("no label that Berth cannot store, and none with Berth's own prefix", () => {
    const long = 'x'.repeat(BOUNDS.labelLength);
    const fits = { plain: 'a.B-c_1', empty: '', 'x/berth/': '1', [long]: long };
    const not = {
      '-begins': '1',
      'a b': '1',
      'v-blank': 'a b',
      [`${long}x`]: '1',
      'v-long': `${long}x`,
      'berth/other': '1',
    };
    expect(foreign({ labels: { ...fits, ...not } }).sort()).toEqual(Object.keys(fits).sort());
  });

  it('the resources whose quantities can be read', () => {
    expect(spec({ allocatable: { cpu: '2', memory: 'much', 'x.io/y': '-1' } }).capacity).toEqual({ cpu: 2_000 });
  });

  it('a shortened machine id, by which it is recognized again', () => {
    const machineId = 'm'.repeat(BOUNDS.labelLength + 9);
    const { labels = {} } = spec({ providerId: '', machineId });
    expect(labels[BERTH_LABELS.machine]).toHaveLength(BOUNDS.labelLength);
    const again = aNode('n1', { uid: 'uid-again', providerId: '', machineId });
    expect(isMachineOf(registered({ labels }), again)).toBe(true);
  });
});

describe('a node that has to leave its pool', () => {
  const planOf = (seen: RegisteredNode, of: MachineFate) =>
    planRegistration({ pool: 'eu', registrar: OURS, present: [], registered: [seen], machineFateOf: () => of });

  it.each([
    [{ drain: false, status: 'ready' }, 'drained and down first'],
    [{ drain: true, status: 'ready' }, 'drained and down first'],
    [{ drain: false, status: 'down' }, 'drained and down first'],
    [{ drain: true, status: 'down' }, 'removed, unless tasks hold it'],
  ] as const)('whose machine cannot be looked up, and whose registration is %o, is %s', (state, expected) => {
    const { removals, entries, keeps } = planOf(registered(state), 'unknown');
    if (expected === 'drained and down first') {
      expect({ removals, keeps }).toEqual({ removals: [], keeps: true });
      expect(entries).toMatchObject([{ spec: { drain: true, status: 'down' } }]);
    } else {
      expect(entries).toEqual([]);
      expect(removals).toMatchObject([{ force: false }]);
    }
  });
});

it.each([
  ['prod/other', 'was registered by prod/other and'],
  [undefined, 'was registered by somebody else and'],
])('names %s as owner of a node that this GameServerNode did not register', (by, message) => {
  const seen = registered({ labels: by === undefined ? {} : { [BERTH_LABELS.registeredBy]: by } });
  const present = [{ node: aNode('n1'), drain: false }];
  const plan = planRegistration({
    pool: 'eu',
    registrar: OURS,
    present,
    registered: [seen],
    machineFateOf: () => 'ended',
  });
  expect(plan).toMatchObject({ removals: [], entries: [], findings: [{ message: expect.stringContaining(message) }] });
});
