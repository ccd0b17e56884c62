import type { NodeId } from '../../ids.ts';
import type { Definition } from '../../model/definition.ts';
import type { PlannedPlacement, Preemption, Stop } from '../../model/plan.ts';
import type { StopRelease } from '../../model/pool.ts';
import type { OwnedGroup } from '../../model/targets.ts';
import type { Task } from '../../model/task.ts';
import type { Template } from '../../model/template.ts';
import type { VolumeCopies } from '../../model/volume-copies.ts';
import type { Hold } from '../placement/holds.ts';
import type { Placer } from '../placement/placer.ts';
import type { Victim } from '../placement/preemption.ts';
import type { Nodes } from '../placement/room.ts';
import type { UnschedulableReason } from '../state/needs.ts';
import type { Progress } from '../state/progress.ts';
import type { Notice } from '../state/record.ts';
import { findTargetProblem, type TargetProblem } from '../targets/admission.ts';
import type { RoundBudget } from './budget.ts';
import type { SlotTask } from './slot-view.ts';

/** What the rest of the pool means for the choice of a node. */
export interface Neighbours {
  readonly holds: readonly Hold[];
  readonly suspects: Notice['suspects'];
  /** Nodes that are silent, but still `ready`. */
  readonly unheard: ReadonlySet<NodeId>;
}

/** What one round of an evaluation has read. */
export interface Facts {
  readonly definition: Definition;
  readonly now: number;
  readonly stopRelease: StopRelease;
  /** Those of the rollout, of the last stable one, and of the slots' tasks. */
  readonly templates: ReadonlyMap<string, Template>;
  /** The named volumes of those templates, with what the slots' tasks have added to them. */
  readonly volumes: ReadonlyMap<string, VolumeCopies>;
  /** Undefined if they were not read, because most rounds choose no node. */
  readonly neighbours: Neighbours | undefined;
  /** Draining nodes on which only global tasks are left. */
  readonly drained: ReadonlySet<NodeId>;
  /** Nodes that have rejected a plan of this evaluation, and have no less room now than that plan expected. */
  readonly rejecting: ReadonlySet<NodeId>;
  /** The service's targets as they were last seen, and the ARNs that the deployment allows. */
  readonly targetGroups: { readonly owned: readonly OwnedGroup[]; readonly allowed: readonly string[] };
  readonly random: () => number;
  readonly newId: () => string;
}

/** Ends a decision at the first slot that needs the neighbours, so that they are read before any node is ranked. */
export class NeighboursNeeded extends Error {}

export function neighboursOf({ neighbours }: Facts): Neighbours {
  if (!neighbours) throw new NeighboursNeeded();
  return neighbours;
}

/** Why a running task gets no traffic from its load balancers yet. Undefined if it does, or has none. */
export function targetProblemOf({ targetGroups, templates }: Facts, task: SlotTask): TargetProblem | undefined {
  return findTargetProblem(targetGroups.owned, task.taskId, templates.get(task.template));
}

/** A round while it finds out the health of its slots. */
export interface HealthPass extends Facts {
  readonly progress: Progress;
  readonly nodes: Nodes;
}

/** A round while it decides the next step of some slots of a service. Each slot sees what those before it have taken. */
export interface Round extends HealthPass {
  readonly budget: RoundBudget;
  readonly placer: Placer;
  /** The suspects that all slots avoid. */
  readonly suspects: ReadonlySet<NodeId>;
  /** The nodes that the service would keep running at a needless cost: GPU machines of an agent group, if it needs no GPU. */
  readonly dear: ReadonlySet<NodeId>;
  /** The node to which each of these slots is to return. */
  readonly recalls: ReadonlyMap<number, NodeId>;
  readonly victims: Set<Victim>;
}

export interface Slot {
  readonly key: number;
  readonly name: string;
  /** The node of a global service's slot. */
  readonly nodeId: NodeId | undefined;
  /** The oldest first. */
  readonly tasks: readonly SlotTask[];
  /** True if it is known never to have had a task, and so was not read. */
  readonly isUnused?: boolean;
}

/** What is to happen to a slot. Its orders go into one plan. */
export interface Step {
  readonly placement?: PlannedPlacement;
  readonly stops?: readonly Stop[];
  readonly preemptions?: readonly Preemption[];
  /** It is to move, and it is not its turn. */
  readonly waits?: boolean;
  readonly unschedulable?: UnschedulableReason;
  /** It needs another pass after the plan. */
  readonly again?: boolean;
  /** It needs another pass at this time, even if nothing happens. */
  readonly recheckAt?: number | undefined;
}

export function hasOrders({ placement, stops = [] }: Step): boolean {
  return placement !== undefined || stops.length > 0;
}

export function refOf({ taskId, serviceId, slot, nodeId }: Task): Omit<Stop, 'desiredState'> {
  return { taskId, serviceId, ...(slot === undefined ? {} : { slot }), nodeId };
}

export function stopsOf(tasks: readonly Task[], desiredState: Stop['desiredState'] = 'shutdown'): Stop[] {
  return tasks.map((task) => ({ ...refOf(task), desiredState }));
}
