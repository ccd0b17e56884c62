import { describe, expect, it } from 'vitest';
import { aCordonedNode, aNode, aServer, aSnapshot, aSpec, NOW, OBJECT } from '../../../test/beds/scaler-plain.ts';
import { CallError } from '../../errors.ts';
import type { TickContext } from '../context/tick-context.ts';
import type { ObservedGameServer } from '../state/observation.ts';
import { labelDrainingServers } from './draining-labels.ts';

const game = (name: string, fields: Partial<ObservedGameServer> = {}) => ({
  ...aServer(name, 'n1', 'Allocated'),
  ...fields,
});
const STALE = game('stale', { nodeName: 'n2', draining: true });
const SPEC = aSpec();

/** The patches for servers on the draining node n1 and the active node n2. That of the server `busy` is throttled. */
async function patchesOf(gameServers: readonly ObservedGameServer[], fields: object = {}): Promise<string[]> {
  const patches: string[] = [];
  async function labelGameServer({ name }: ObservedGameServer, isDraining: boolean): Promise<void> {
    patches.push(`${name} ${isDraining}`);
    if (name === 'busy') throw new CallError('throttled', '429', 'too many requests');
  }
  const context = {
    ...{ object: OBJECT, spec: SPEC, cluster: { labelGameServer }, clock: () => NOW, deadline: NOW + 1 },
    ...{ changed: new Map(), throttled: new Set(), errors: [], ...fields },
  } as unknown as TickContext;
  await labelDrainingServers(aSnapshot({ nodes: [aCordonedNode('n1'), aNode('n2')], gameServers }), [context]);
  return patches;
}

describe('the draining label', () => {
  it('is removed from servers before it is set on others', async () => {
    expect(await patchesOf([game('a'), STALE, game('b')])).toEqual(['stale false', 'a true', 'b true']);
  });

  it.each<[string, Partial<ObservedGameServer>]>([
    ['is Ready', { state: 'Ready' }],
    ['has it', { draining: true }],
    ['is being deleted', { deleting: true }],
    ['runs on no node', { development: true }],
  ])('is not set on a server that %s', async (_, fields) => {
    expect(await patchesOf([game('a', fields)])).toEqual([]);
  });

  it.each<[string, object, string[]]>([
    ['is paused', { spec: { ...SPEC, paused: true } }, ['stale false']],
    ['has not cordoned the node', { object: 'other' }, ['stale false']],
    ['has halted its tick', { halted: true }, []],
    ['has reached its deadline', { deadline: NOW }, []],
  ])('is not set by a GameServerNode that %s', async (_, fields, patches) => {
    expect(await patchesOf([game('a'), STALE], fields)).toEqual(patches);
  });

  it('is set on no more servers once a patch is throttled', async () => {
    expect(await patchesOf([game('busy'), game('a')])).toEqual(['busy true']);
  });
});
