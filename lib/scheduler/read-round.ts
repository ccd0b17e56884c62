import { chunksOf } from '../chunks.ts';
import { PermanentError } from '../errors.ts';
import type { NodeId } from '../ids.ts';
import type { Definition } from '../model/definition.ts';
import { amountOf, type Resources } from '../model/resources.ts';
import type { PlanResult } from '../model/result.ts';
import { isTerminal } from '../model/task-states.ts';
import type { Template } from '../model/template.ts';
import { mismatchOf } from './placement/constraints.ts';
import { isGlobal, taskCountOn } from './placement/demand.ts';
import type { SchedulerContext, SchedulerNode, SchedulerSnapshot } from './ports.ts';
import { readDrained, readTemplates } from './reads.ts';
import { replicasOf, slotsFor } from './reconcile/replicas.ts';
import { isUnderWay } from './reconcile/rollout.ts';
import type { RoundInput, Slot } from './reconcile/round.ts';
import { asEnded, isWanted, slotTasksOf } from './reconcile/slot-view.ts';
import { crashedOnlyReplicaOf } from './reconcile/unnamed-volumes.ts';
import { replacedAmong, runningTemplatesOf, type ServingOptions, type ServingTask, servingTasksOf } from './serving.ts';
import type { Progress } from './state/progress.ts';
import { ascending, byKey, isNumbered, keyOfNode, range } from './state/slot-keys.ts';
import type { SlotReading } from './targets/ownership.ts';
import { readAfterMigration, readByName, slotVolumeNames, type Volumes } from './volumes.ts';

export interface RoundReading {
  /** The slots that were read, except damaged ones and those of removed nodes. */
  readonly slots: readonly Slot[];
  readonly snapshot: SchedulerSnapshot;
  readonly templates: ReadonlyMap<string, Template>;
  readonly volumes: Volumes;
  readonly drained: RoundInput['drained'];
}

/** The minimum number of new slots for which the by-service index, with its eight queries, saves requests. */
const MIN_NEW_SLOTS_FOR_INDEX = 9;
/** The by-service index lists every task, so it is read only with at most this many existing slots for each new one. */
const MAX_OLD_SLOTS_PER_NEW = 50;

/** Reads the slots, nodes and templates for an evaluation's rounds. A read returns undefined if the pool is gone. */
export class RoundReader {
  readonly #context: SchedulerContext;
  readonly #definition: Definition;
  /** The nodes that the next snapshot must read again. */
  readonly #staleNodes: Set<NodeId>;
  /** The nodes that have rejected a plan, each with the free amounts on which that plan was decided. */
  readonly #freeAtRejection = new Map<NodeId, Resources>();
  /** Slots that have never had a task, nor a plan. */
  #unused = new Set<number>();
  #index = 0;
  #hasCheckedMigration = false;
  snapshot: SchedulerSnapshot | undefined;

  constructor(context: SchedulerContext, definition: Definition, changed: readonly NodeId[]) {
    this.#context = context;
    this.#definition = definition;
    this.#staleNodes = new Set(changed);
  }

  /**
   * Finds new slots that are known to be empty, and so need no read. A slot above the stored `extent` can only have a
   * task of another worker or of a removed service of this name, and the by-service index shows those.
   */
  async findUnusedSlots({ from, to }: { readonly from: number; readonly to: number }): Promise<void> {
    const added = range(from + 1, to);
    if (added.length < Math.max(MIN_NEW_SLOTS_FOR_INDEX, from / MAX_OLD_SLOTS_PER_NEW)) return;
    const used = await this.#context.store.readUsedSlots(this.#definition);
    this.#unused = new Set(added.filter((slot) => !used.has(slot)));
  }

  /** Stops assuming that these slots are empty, because a message lists them or a plan is sent for them. */
  noteUse(slots: Iterable<number>): void {
    for (const slot of slots) this.#unused.delete(slot);
  }

  /** Returns the slots of `keys` without a read if all are known to be empty, and otherwise undefined. */
  unusedSlots(keys: readonly number[]): Slot[] | undefined {
    if (keys.length === 0 || !keys.every((key) => this.#unused.has(key))) return undefined;
    return keys.map((key) => ({ ...this.#numberedSlot(key), tasks: [], isUnused: true }));
  }

  #numberedSlot(key: number): Omit<Slot, 'tasks'> {
    return { key, name: `${this.#definition.serviceId}#${key}`, nodeId: undefined };
  }

  /** Makes the next snapshot show what a plan has done, or why it was rejected. */
  noteResult({ index, rejectedNodes }: PlanResult): void {
    this.#index = Math.max(this.#index, index);
    const rejected = new Set(rejectedNodes.map(({ nodeId }) => nodeId));
    for (const nodeId of rejected) this.#staleNodes.add(nodeId);
    for (const { nodeId, free } of (rejected.size > 0 && this.snapshot?.nodes) || []) {
      if (rejected.has(nodeId)) this.#freeAtRejection.set(nodeId, free);
    }
  }

  /**
   * Returns the nodes that rejected a plan for a reason that the snapshot does not show. A node that now has less free
   * capacity only lost a race, and avoiding it could leave its zone empty.
   */
  rejectingNodes({ nodes }: SchedulerSnapshot): Set<NodeId> {
    const rejecting = new Set<NodeId>();
    for (const { nodeId, free } of this.#freeAtRejection.size > 0 ? nodes : []) {
      const before = this.#freeAtRejection.get(nodeId);
      if (before && Object.entries(before).every(([name, amount]) => amountOf(free, name) >= amount)) {
        rejecting.add(nodeId);
      }
    }
    return rejecting;
  }

  async refresh(): Promise<SchedulerSnapshot | undefined> {
    const nodes = [...this.#staleNodes];
    this.#staleNodes.clear();
    this.snapshot = await this.#context.store.snapshot(this.#definition.pool, { atLeast: this.#index, nodes });
    return this.snapshot;
  }

  /** Reads the slots, and after them the nodes, so that no task is on a node that is too new for the snapshot. */
  async read(
    keys: readonly number[],
    { rollout, stable, fallback, moves }: Progress,
  ): Promise<RoundReading | undefined> {
    const { store } = this.#context;
    const { pool, serviceId, mode, removed } = this.#definition;
    if (!keys.every(isNumbered) && !this.snapshot && !(await this.refresh())) return undefined;
    const found = await this.#readSlots(keys);
    const tasks = found.flatMap((slot) => slot.tasks);
    const hashes = [rollout.target, stable, ...[...tasks, ...moves.values()].map(({ template }) => template)];
    // If the rollback target has crashed, the rollback may go to the release before it, so read that template too.
    if (tasks.some((task) => task.template === stable && asEnded(task).state === 'failed')) hashes.push(fallback);
    const [snapshot, templates, described] = await Promise.all([
      this.#snapshotFor(found),
      readTemplates(store, pool, hashes),
      this.#withImageVolumes(found),
    ]);
    if (!snapshot) return undefined;
    if (!removed && !templates.has(rollout.target)) {
      throw new PermanentError(`template ${rollout.target} of service ${serviceId} is missing: apply its file again`);
    }
    const nodes = new Map(keys.every(isNumbered) ? [] : snapshot.nodes.map((node) => [node.nodeId, node]));
    const slots = described.filter(({ nodeId }) => nodeId === undefined || nodes.has(nodeId));
    // With `stopRelease: terminal`, the snapshot cannot tell whether a task on a draining node is serving or stopping.
    const mayHideStoppedTasks = snapshot.settings.stopRelease === 'terminal' && isUnderWay(rollout);
    const isNeeded = (node: SchedulerNode): boolean =>
      slots.some(({ nodeId }) => nodeId === node.nodeId) || (mayHideStoppedTasks && taskCountOn(node, serviceId) > 0);
    const draining = mode === 'global' ? snapshot.nodes.filter((node) => node.drain && isNeeded(node)) : [];
    const [drained, volumes] = await Promise.all([
      readDrained(store, pool, draining),
      this.#readVolumes(slotVolumeNames(this.#definition, slots, templates)),
    ]);
    return { slots, snapshot, templates, volumes, drained };
  }

  /**
   * Yields the serving tasks, `atOnce` slots at a time, in a stable order. Each slot takes a consistent query, as the
   * by-service index may lag. Slots last seen down are skipped, because a task's start triggers another evaluation.
   */
  async *servingTasks(progress: Progress, atOnce: number, options: ServingOptions = {}): AsyncGenerator<ServingTask[]> {
    // A slot is also down while its task runs but gets no traffic from its load balancer.
    const mayServe = (key: number): boolean =>
      Boolean(progress.hasTargets || (options.early && !progress.blocked.has(key)));
    const keys = (await this.#wantedSlots(progress)).filter((key) => !progress.down.has(key) || mayServe(key));
    for (const some of chunksOf(keys, atOnce)) yield await this.#servingOf(await this.#readSlots(some), options);
  }

  /** Returns the stopped tasks that still run while their replacements wait on the same node. */
  async replacedTasks({ moves }: Progress): Promise<ServingTask[]> {
    const keys = [...moves.values()].flatMap(({ slot, ended }) => (ended ? [] : slot));
    return keys.length > 0 ? this.#replacedOf(await this.#readSlots(keys)) : [];
  }

  /** The serving tasks of the slots with these names. A damaged slot is left out. */
  async servingIn(names: ReadonlySet<string>): Promise<SlotReading> {
    if (names.size === 0) return { slots: names, serving: [], replaced: [] };
    const read = await this.#context.store.readSlots(this.#definition.pool, [...names]);
    const slots = [...read].flatMap(([name, tasks]) =>
      tasks === 'damaged' ? [] : { name, tasks: slotTasksOf(tasks) },
    );
    const serving = await this.#servingOf(slots);
    const replaced = await this.#replacedOf(slots);
    return { slots: new Set(slots.map(({ name }) => name)), serving, replaced };
  }

  /**
   * Returns the stopped tasks of `slots` that still serve while their replacements wait. Reads nothing if there are
   * none.
   */
  async #replacedOf(slots: readonly Pick<Slot, 'tasks'>[]): Promise<ServingTask[]> {
    const found = slots.filter(({ tasks }) => replacedAmong(tasks).length > 0);
    return found.length > 0 ? this.#servingOf(found, { replaced: true }) : [];
  }

  async #servingOf(slots: readonly Pick<Slot, 'tasks'>[], options: ServingOptions = {}): Promise<ServingTask[]> {
    const tasks = slots.flatMap((slot) => slot.tasks);
    const [snapshot, templates] = await Promise.all([
      this.#snapshotFor(slots),
      readTemplates(this.#context.store, this.#definition.pool, runningTemplatesOf(tasks, options)),
    ]);
    return servingTasksOf(tasks, snapshot?.nodes ?? [], templates, options);
  }

  async #wantedSlots(progress: Progress): Promise<number[]> {
    const definition = this.#definition;
    if (definition.removed || !isGlobal(definition.mode)) return slotsFor(replicasOf(definition), progress);
    const nodes = (this.snapshot ?? (await this.refresh()))?.nodes ?? [];
    const driver = progress.driver ?? 'container';
    // The task of a global job may finish on a node that no longer matches.
    const mayHaveTask = (node: SchedulerNode): boolean =>
      !mismatchOf(definition, driver, node) || taskCountOn(node, definition.serviceId) > 0;
    const matching = nodes.filter((node) => node.status !== 'down' && mayHaveTask(node));
    return ascending(matching.map(({ nodeId }) => keyOfNode(nodeId)));
  }

  #withImageVolumes(slots: readonly Slot[]): Promise<Slot[]> {
    const described = slots.map(async (slot) => {
      const crashed = crashedOnlyReplicaOf(this.#definition, slot);
      if (!crashed) return slot;
      return {
        ...slot,
        imageVolumes: await this.#context.store.readImageVolumes(this.#definition.pool, crashed.template),
      };
    });
    return Promise.all(described);
  }

  #readVolumes(names: readonly string[]): Promise<Volumes> {
    const { pool } = this.#definition;
    if (this.#hasCheckedMigration || names.length === 0) return readByName(this.#context.store, pool, names);
    this.#hasCheckedMigration = true;
    return readAfterMigration(this.#context, pool, names);
  }

  /**
   * Refreshes the snapshot. It rereads the nodes of ended tasks and unknown nodes, as those changes move no pool index.
   */
  async #snapshotFor(slots: readonly Pick<Slot, 'tasks'>[]): Promise<SchedulerSnapshot | undefined> {
    const tasks = slots.flatMap((slot) => slot.tasks);
    for (const task of tasks) if (isWanted(task) && isTerminal(task.state)) this.#staleNodes.add(task.nodeId);
    const snapshot = await this.refresh();
    const unknown = new Set(tasks.flatMap(({ state, nodeId }) => (isTerminal(state) ? [] : nodeId)));
    for (const { nodeId } of (unknown.size > 0 && snapshot?.nodes) || []) unknown.delete(nodeId);
    for (const nodeId of unknown) this.#staleNodes.add(nodeId);
    return snapshot && this.#staleNodes.size > 0 ? this.refresh() : snapshot;
  }

  async #readSlots(keys: readonly number[]): Promise<Slot[]> {
    const { pool, serviceId } = this.#definition;
    const nodes = byKey(keys.every(isNumbered) ? [] : (this.snapshot?.nodes ?? []));
    const places = keys.flatMap((key): Omit<Slot, 'tasks'>[] => {
      if (isNumbered(key)) return [this.#numberedSlot(key)];
      const nodeId = nodes.get(key)?.nodeId;
      return nodeId ? [{ key, name: `${serviceId}@${nodeId}`, nodeId }] : [];
    });
    const names = places.flatMap(({ key, name }) => (this.#unused.has(key) ? [] : name));
    const read = await this.#context.store.readSlots(pool, names);
    return places.flatMap((place): Slot[] => {
      if (this.#unused.has(place.key)) return [{ ...place, tasks: [], isUnused: true }];
      const tasks = read.get(place.name) ?? [];
      if (tasks !== 'damaged') return [{ ...place, tasks: slotTasksOf(tasks) }];
      this.#context.log('a slot with a damaged task is skipped', { pool, slot: place.name });
      return [];
    });
  }
}
