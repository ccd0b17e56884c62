import { groupBy } from '../../group-by.ts';
import type { ServiceId } from '../../ids.ts';
import {
  type Colocation,
  groupKeyOf,
  groupRecordOf,
  portKeyOf,
  withAmounts,
  withWholeGroup,
} from '../../model/colocation.ts';
import { type Definition, isJob } from '../../model/definition.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';
import { taskCountOn } from './demand.ts';
import { type CapacityReservation, needsCapacity } from './holds.ts';

/** A release in order creates a group's members in stages. These rules keep room on the group's node for the later ones. */

type Member = Definition & { readonly colocation: Colocation };

/** A group that needs capacity, and some of whose members have no definition. */
export interface IncompleteGroup {
  readonly record: string;
  readonly defined: readonly [Member, ...Member[]];
  /** The first of the members that have none. */
  readonly missing: ServiceId;
}

/** How many tasks of a member need room on its group's node. A task that runs once leaves its room to the others. */
export function tasksWithGroup(
  { mode, restart, replicas }: Pick<Definition, 'mode' | 'restart' | 'replicas'>,
  spreads: boolean,
): number {
  if (isJob(mode) || restart.condition === 'none') return 0;
  return spreads ? Math.min(replicas, 1) : replicas;
}

export function findIncompleteGroups(definitions: readonly Definition[]): IncompleteGroup[] {
  const names = new Set(definitions.map(({ serviceId }) => serviceId));
  const members = definitions.filter((one): one is Member => one.colocation !== undefined);
  return [...groupBy(members, ({ colocation }) => groupKeyOf(colocation)).values()].flatMap((group) => {
    const defined = group as [Member, ...Member[]];
    const [first] = defined;
    const missing = first.colocation.services.find((name) => !names.has(name));
    if (!missing || !needsCapacity(first.colocation)) return [];
    return { record: groupRecordOf(first, first.colocation), defined, missing };
  });
}

/** Reserves what the whole group needs, less the share of its defined members, on the nodes of their tasks. */
export function reservationForMissing(
  { defined, missing }: IncompleteGroup,
  templates: ReadonlyMap<string, Template>,
): CapacityReservation | undefined {
  const [first] = defined;
  const ofFirst = templates.get(first.template);
  if (!ofFirst) return undefined;
  const whole = withWholeGroup(ofFirst, first.colocation);
  let { reservations, ports } = whole;
  for (const member of defined) {
    const own = templates.get(member.template) ?? { reservations: {}, ports: [] };
    reservations = withAmounts(reservations, own.reservations, -tasksWithGroup(member, member.colocation.spreads));
    ports = ports.filter((port) => !own.ports.map(portKeyOf).includes(portKeyOf(port)));
  }
  // The further replicas of the others are on nodes that the group does not need.
  const gathered = defined.filter(({ colocation, replicas }) => !colocation.spreads || replicas === 1);
  const tasksOn = (node: SchedulerNode): number =>
    Number(gathered.some(({ serviceId }) => taskCountOn(node, serviceId) > 0));
  return { holder: { ...first, serviceId: missing }, template: { ...whole, reservations, ports }, tasksOn };
}
