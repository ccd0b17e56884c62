import { canonicalJson, sha256Text } from '../../hash.ts';
import { SCALER } from '../../settings/settings.ts';
import { hasLasted } from '../state/annotations.ts';
import { isAgentGroup } from '../state/demand.ts';
import { isWithinJoinTime, readinessSince } from '../state/health.ts';
import { hasKarpenterFinalizer } from '../state/karpenter.ts';
import { duplicateNodesOf, hasUnknownProviderId, instanceOf, isSelected } from '../state/membership.ts';
import type { PoolMemory } from '../state/memory.ts';
import type { ObservedNode, PoolState, UnjoinedMachine } from '../state/observation.ts';

/**
 * Finds the machines that may be working although no Node names them. They look like machines that never joined, but may
 * be full of games. Their Node may have been deleted, so every tick remembers which machines have had one. Or it may
 * have a wrong or missing provider id.
 */

/** The machines that have or may have had a Node, for the next tick. An agent group has its own rule, and needs none. */
export function rememberJoined(state: PoolState): PoolMemory['joined'] {
  const { spec, group, snapshot } = state;
  if (group === undefined || isAgentGroup(state)) return undefined;
  const hasNode = snapshot.nodes.some((node) => group.instances.has(instanceOf(node) ?? ''));
  // A self-managed group that has never had a Node here may be serving another cluster.
  if (spec.provider === 'asg' && !hasNode && lastJoined(state) === undefined) return undefined;
  const machines = [...group.instances.keys(), ...formerMachinesIn(state)].filter(mayHaveJoinedIn(state));
  return { config: shortHashOf(canonicalJson(spec.config)), hashes: machines.map(shortHashOf) };
}

/**
 * Any machine may have had a Node if the machine of some Node is unknown. Where games may run, the same goes after a long
 * gap between ticks. Other groups take that risk, because one outage can stop both their ticks and their machines.
 */
export function mayHaveJoinedIn(state: PoolState): (instance: string) => boolean {
  const { spec, snapshot, memory, now } = state;
  const last = lastJoined(state);
  const mayRunGames = spec.sessions !== 'none' || snapshot.gameServers.length > 0;
  const wasWatched = last !== undefined && !(mayRunGames && hasLasted(memory?.seen?.at, SCALER.unwatchedSeconds, now));
  // A new Node can lack its provider id for a moment, which only postpones a termination.
  const hasUnknownNode = snapshot.nodes.some((one) => hasUnknownProviderId(one, spec) && !isWithinJoinTime(one, state));
  if (!wasWatched || hasUnknownNode) return () => true;
  const withNode = new Set(snapshot.nodes.map(instanceOf));
  const hashes = new Set(last);
  return (instance) => withNode.has(instance) || hashes.has(shortHashOf(instance));
}

/**
 * The Nodes that may run on one of `machines` under a wrong or missing provider id. They only postpone a termination,
 * because the Node of any machine that has just ended looks the same for a moment.
 */
export function nodesThatMayRunOn(machines: readonly UnjoinedMachine[], state: PoolState): ObservedNode[] {
  // Karpenter's nodes may share the group's labels, but run on machines of its own.
  const nodes = state.snapshot.nodes.filter((node) => wasRecentlyReady(node, state) && !hasKarpenterFinalizer(node));
  const duplicates = duplicateNodesOf(nodes);
  const former = new Set<string | undefined>(formerMachinesIn(state));
  const earliestLaunch = Math.min(...machines.map(({ since }) => since)) - state.spec.joinSeconds * 1000;
  return nodes.filter((node) => {
    // An older Node without an id, such as a virtual node, cannot be theirs.
    if (node.providerId === '') return node.createdAt > earliestLaunch;
    // A machine that gets the address of a former one takes over its Node, whose id cannot change. An image can
    // carry another machine's id too.
    return former.has(instanceOf(node)) || duplicates.has(node.uid);
  });
}

function wasRecentlyReady(node: ObservedNode, { now }: PoolState): boolean {
  return node.ready || !hasLasted(readinessSince(node) ?? node.createdAt, SCALER.recentlyReadySeconds, now);
}

/** The machines that have left the group and still have a Node, as its labels or the last tick's record show. */
function formerMachinesIn(state: PoolState): string[] {
  const { spec, group, snapshot, locations } = state;
  const hashes = new Set(lastJoined(state));
  const named = snapshot.nodes.filter((node) => isSelected(node, spec)).flatMap((node) => instanceOf(node) ?? []);
  const outside = named.filter((instance) => !group?.instances.has(instance));
  return outside.filter((instance) => locations.get(instance) === 'gone' || hashes.has(shortHashOf(instance)));
}

/** The record says nothing once `config` may name another group. */
function lastJoined({ spec, memory }: PoolState): readonly string[] | undefined {
  return memory?.joined?.config === shortHashOf(canonicalJson(spec.config)) ? memory.joined.hashes : undefined;
}

/** The ids of thousands of machines would not fit into the memory. A collision only leaves a machine to its owner. */
function shortHashOf(text: string): string {
  return sha256Text(text).slice(0, 4);
}
