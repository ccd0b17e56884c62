import { canonicalJson, sha256 } from '../../hash.ts';
import { isId } from '../../ids.ts';
import type { Action, Finding } from '../state/actions.ts';
import { announcementOf, hasRemovalTaint } from '../state/health.ts';
import { instanceOf } from '../state/membership.ts';
import type { GroupNodes } from '../state/node-pool.ts';
import type { RegisteredNode } from '../state/observation.ts';
import type { RegistryEntry } from '../state/ports.ts';
import type { MachineFate } from './machine-fate.ts';
import {
  BERTH_LABELS,
  differs,
  drainedSpecOf,
  isMachineOf,
  isRegisteredBy,
  type PresentNode,
  specOf,
} from './node-spec.ts';

/** The nodes of a pool after `actions`, without the deleted ones. */
export function presentNodes({ nodes }: Pick<GroupNodes, 'nodes'>, actions: readonly Action[]): PresentNode[] {
  const did = (kind: Action['kind'], name: string) =>
    actions.some((action) => action.kind === kind && isAbout(action, name));
  return nodes
    .filter(({ node }) => !did('node-deleted', node.name))
    .map(({ node, class: nodeClass, duplicates, live }) => {
      const cordoned = did('cordoned', node.name) || (node.unschedulable && !did('uncordoned', node.name));
      // A machine with two Nodes must not offer its resources twice.
      const isDuplicateNode = duplicates !== undefined && !live;
      return {
        node,
        drain:
          cordoned ||
          nodeClass === 'leaving' ||
          hasRemovalTaint(node) ||
          announcementOf(node)?.kind === 'ending' ||
          isDuplicateNode,
      };
    });
}

function isAbout(action: Action, name: string): boolean {
  return 'node' in action && action.node === name;
}

/** A digest of the nodes to register. It changes when a node comes, goes, or gets another machine. */
export function digestOf(present: readonly PresentNode[]): string {
  const machines = present.map(({ node }) => [node.name, instanceOf(node) ?? node.uid]);
  return sha256(canonicalJson(machines.sort(([a = ''], [b = '']) => (a < b ? -1 : 1)))).toString('hex');
}

export interface RegistrationView {
  readonly pool: string;
  readonly registrar: string;
  readonly present: readonly PresentNode[];
  /** The registrations of at least the present nodes. If nodes may have gone, those of the whole pool. */
  readonly registered: Iterable<RegisteredNode>;
  readonly machineFateOf: (registered: RegisteredNode) => MachineFate;
}

/**
 * A node to unregister. With `force` its machine is terminated, and its tasks are orphaned. Otherwise a node with tasks
 * stays, and the message `held` is reported.
 */
export type Removal =
  | { readonly seen: RegisteredNode; readonly force: true }
  | { readonly seen: RegisteredNode; readonly force: false; readonly held: string };

export interface RegistrationPlan {
  /** The nodes to unregister, which happens before any is registered. */
  readonly removals: readonly Removal[];
  readonly entries: readonly RegistryEntry[];
  readonly findings: readonly Finding[];
  /** True if some nodes that have left the group stay registered for now. */
  readonly keeps: boolean;
}

/**
 * Plans the changes that make the registrations match the present nodes. Nodes that somebody else registered are not
 * changed. A node whose machine may still run is only removed if it holds no task. If another machine has taken over
 * a name, the tasks of the first one are orphaned once that has ended, and the second is registered as a new node.
 */
export function planRegistration(view: RegistrationView): RegistrationPlan {
  const { pool, registrar } = view;
  const registered = new Map([...view.registered].map((one) => [one.nodeId, one]));
  const [removals, entries, findings]: [Removal[], RegistryEntry[], Finding[]] = [[], [], []];
  let keeps = false;
  const addIfChanged = (spec: RegistryEntry['spec'], seen: RegisteredNode) => {
    if (differs(spec, seen)) entries.push({ spec, seen });
  };
  const leave = (seen: RegisteredNode) => {
    const departure = departureOf(seen, view.machineFateOf(seen), view);
    if ('removal' in departure) removals.push(departure.removal);
    else {
      keeps = true;
      addIfChanged(departure.spec, seen);
    }
    if (departure.message !== undefined) findings.push(registrationFailure(departure.message));
    return 'removal' in departure;
  };
  for (const present of view.present) {
    const { node } = present;
    const seen = registered.get(node.name);
    if (!isId(node.name)) {
      findings.push(
        registrationFailure(
          `node ${node.name} is not registered in pool ${pool}, because its name is not a valid id in Berth`,
        ),
      );
    } else if (seen === undefined) {
      entries.push({ spec: specOf(present, pool, registrar, undefined) });
    } else if (!isRegisteredBy(registrar, seen)) {
      findings.push(registrationFailure(foreignMessage(seen, pool)));
    } else if (isMachineOf(seen, node)) {
      addIfChanged(specOf(present, pool, registrar, seen), seen);
    } else if (leave(seen)) {
      entries.push({ spec: specOf(present, pool, registrar, undefined) });
    }
  }
  const names = new Set(view.present.map(({ node }) => node.name));
  for (const seen of registered.values()) {
    if (!names.has(seen.nodeId) && isRegisteredBy(registrar, seen)) leave(seen);
  }
  return { removals, entries, findings, keeps };
}

/**
 * How a node leaves a Berth pool: it is removed now, or marked as drained for the time being. `message` is reported in
 * the status.
 */
type Departure = ({ readonly removal: Removal } | { readonly spec: RegistryEntry['spec'] }) & {
  readonly message?: string;
};

function departureOf(seen: RegisteredNode, fate: MachineFate, { pool, registrar }: RegistrationView): Departure {
  switch (fate) {
    case 'ended':
      return { removal: { seen, force: true } };
    case 'elsewhere':
      if (seen.drain) return { removal: { seen, force: false, held: heldMessage(seen, pool) } };
      return { spec: drainedSpecOf(seen, pool, registrar, seen.status) };
    case 'unknown':
      if (seen.drain && seen.status === 'down')
        return { removal: { seen, force: false, held: unknownMessage(seen, pool) } };
      return { spec: drainedSpecOf(seen, pool, registrar, 'down') };
    case 'unsure':
      return { spec: drainedSpecOf(seen, pool, registrar, 'down'), message: unsureMessage(seen, pool) };
  }
}

/** A finding about the registrations in a pool of Berth. */
export function registrationFailure(message: string): Finding {
  return { reason: 'RegistrationFailed', message };
}

function foreignMessage({ nodeId, labels }: RegisteredNode, pool: string): string {
  const other = labels[BERTH_LABELS.registeredBy];
  const whom = other === undefined ? 'somebody else' : other;
  return `node ${nodeId} of pool ${pool} was registered by ${whom} and is left alone: decide which of the two registers it, make sure that no task runs on it (berth node show ${nodeId} --pool ${pool}), then remove it once (berth node remove ${nodeId} --pool ${pool})`;
}

function heldMessage({ nodeId }: RegisteredNode, pool: string): string {
  return `node ${nodeId} no longer belongs to pool ${pool}, but still holds tasks: it accepts no new ones, and is removed when they have ended`;
}

function unknownMessage({ nodeId }: RegisteredNode, pool: string): string {
  return `node ${nodeId} is gone from the cluster, and it is not known if its machine still runs: it is down in pool ${pool}, and is removed when its tasks have ended. See its tasks (berth node show ${nodeId} --pool ${pool}), and check with its provider whether the machine was terminated`;
}

function unsureMessage({ nodeId, labels }: RegisteredNode, pool: string): string {
  return `node ${nodeId} is gone from the cluster, and its machine ${labels[BERTH_LABELS.instance]} may still be running: it is down in pool ${pool}, and keeps its tasks until the machine is terminated`;
}
