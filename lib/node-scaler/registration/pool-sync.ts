import { attempt, type ObjectContext, recordError, updateLedger } from '../context/tick-context.ts';
import type { GroupNodes } from '../state/node-pool.ts';
import type { InstanceLocation, Ledger, ObservedNode, RegisteredNode, Registration } from '../state/observation.ts';
import type { NodeRegistry } from '../state/ports.ts';
import { isAllowed, notAllowedToLeave } from './allowed-pools.ts';
import { type FateView, machineFateOf, machinesToLocate } from './machine-fate.ts';
import { BERTH_LABELS, compareMachine, isRegisteredBy, type PresentNode, registrarOf } from './node-spec.ts';
import {
  digestOf,
  planRegistration,
  presentNodes,
  type RegistrationPlan,
  type Removal,
  registrationFailure,
} from './plan.ts';
import type { RegistryView } from './read.ts';

/** The sources that show whether the machine of a registered node has been terminated. */
export interface FateSources extends Pick<FateView, 'snapshot' | 'group'> {
  /** Locates machines that neither the cluster nor the group shows. Unknown instances are left out of the map. */
  locate(instances: readonly string[]): Promise<ReadonlyMap<string, InstanceLocation>>;
}

/** Updates the registrations of one GameServerNode's nodes in Berth. Every failure is reported in its status. */
export class PoolSync {
  readonly #context: ObjectContext;
  readonly #sources: FateSources;
  readonly #registry: NodeRegistry;
  readonly #registrar: string;

  constructor(context: ObjectContext, sources: FateSources, registry: NodeRegistry) {
    this.#context = context;
    this.#sources = sources;
    this.#registry = registry;
    this.#registrar = registrarOf(registry.cluster, context.object);
  }

  /**
   * Removes all nodes of this object from a pool. `reason` is for the message about nodes that are left.
   * True if none is left.
   */
  async leave(pool: string, reason: string): Promise<boolean> {
    if (!isAllowed(this.#registry, pool)) {
      this.#context.findings.push(notAllowedToLeave(this.#registry, pool));
      return false;
    }
    const listed = await this.#list(pool);
    if (listed === undefined) return false;
    const plan = await this.#plan(pool, [], listed);
    if (!(await this.#carryOut(pool, plan))) {
      this.#report(`nodes are still registered in pool ${pool}: ${reason}`);
      return false;
    }
    return updateLedger(this.#context, ({ registration: _, ...rest }) => rest);
  }

  async update(pool: string, seen: Pick<GroupNodes, 'nodes'>, { answer, asked }: RegistryView): Promise<void> {
    if (!answer.ok) {
      recordError(this.#context, 'readRegistry', pool, answer.error);
      this.#report(readFailureMessage(pool, answer.error.message));
      return;
    }
    const known = answer.value.get(pool);
    if (known === undefined) {
      this.#report(
        `pool ${pool} does not exist in Berth: create it (berth pool set ${pool} --create), or correct spec.config.pool`,
      );
      return;
    }
    const present = presentNodes(seen, this.#context.actions);
    const digest = digestOf(present);
    const last = this.#context.ledger.registration;
    const grouped = this.#sources.group !== undefined;
    const isUnchanged =
      last?.digest === digest &&
      (last.grouped ?? false) === grouped &&
      present.every(({ node }) => asked.get(pool)?.has(node.name));
    if (isUnchanged) {
      await this.#carryOut(pool, await this.#plan(pool, present, [...known.values()]));
      return;
    }
    const listed = await this.#list(pool);
    if (listed === undefined) return;
    const plan = await this.#plan(pool, present, listed);
    const changes = plan.removals.length + plan.entries.length > 0;
    if (changes && (last === undefined || last.digest !== undefined) && !(await this.#deleteDigest(pool, listed)))
      return;
    if (await this.#carryOut(pool, plan)) await this.#write({ pool, digest, ...(grouped ? { grouped } : {}) });
  }

  async #plan(
    pool: string,
    present: readonly PresentNode[],
    registered: readonly RegisteredNode[],
  ): Promise<RegistrationPlan> {
    const { snapshot, group } = this.#sources;
    const ours = registered.filter((one) => isRegisteredBy(this.#registrar, one));
    const view = {
      snapshot,
      actions: this.#context.actions,
      group,
      locations: await this.#locate(machinesToLocate(ours, { snapshot, group })),
      ended: this.#context.ledger.registration?.ended ?? [],
    };
    return planRegistration({
      pool,
      registrar: this.#registrar,
      present,
      registered,
      machineFateOf: (registeredNode) => machineFateOf(registeredNode, view),
    });
  }

  /**
   * Looks up which group each machine is in. Machines that never had a group are skipped, because being in none proves
   * nothing for them. If the call fails, all count as `here`, so that none counts as terminated.
   */
  async #locate(instances: readonly string[]): Promise<ReadonlyMap<string, InstanceLocation>> {
    if (instances.length === 0 || !this.#wereGrouped()) return new Map();
    const result = await attempt(this.#context, 'read', this.#context.object, () => this.#sources.locate(instances));
    return result.ok ? result.value : new Map(instances.map((instance) => [instance, 'here']));
  }

  /** Applies a registration plan. Returns true if it all succeeded, and no node is left to unregister. */
  async #carryOut(pool: string, { removals, entries, findings, keeps }: RegistrationPlan): Promise<boolean> {
    this.#context.findings.push(...findings);
    const notRemoved = new Set<string>();
    for (const removal of removals) {
      if (!hasTime(this.#context)) return false;
      if (!(await this.#remove(pool, removal))) notRemoved.add(removal.seen.nodeId);
    }
    const toRegister = entries.filter(({ spec, seen }) => seen !== undefined || !notRemoved.has(spec.nodeId));
    if (toRegister.length > 0 && !hasTime(this.#context)) return false;
    const done = toRegister.length === 0 || (await this.#register(pool, toRegister));
    return done && notRemoved.size === 0 && !keeps;
  }

  async #register(pool: string, entries: RegistrationPlan['entries']): Promise<boolean> {
    const context = this.#context;
    const result = await attempt(context, 'register', pool, () => this.#registry.register(entries));
    if (!result.ok) {
      this.#report(`some or all nodes of pool ${pool} were not registered: ${result.error.message}`);
      return false;
    }
    for (const node of result.value)
      this.#report(`somebody else registered node ${node} of pool ${pool} at the same time, so it is left alone`);
    const conflicted = new Set(result.value);
    for (const { spec, seen } of entries) {
      if (seen === undefined && !conflicted.has(spec.nodeId))
        context.actions.push({ kind: 'registered', node: spec.nodeId, pool });
    }
    return conflicted.size === 0;
  }

  /** Removes a node. If that orphans tasks, the cluster is read once more before. True if the node is gone. */
  async #remove(pool: string, removal: Removal): Promise<boolean> {
    const context = this.#context;
    const { seen, force } = removal;
    const { nodeId } = seen;
    if (force) {
      const fresh = await attempt(context, 'read', nodeId, () => context.cluster.readNode(nodeId));
      if (!fresh.ok || (fresh.value !== undefined && this.#mayBeSameMachine(seen, fresh.value))) return false;
    }
    const result = await attempt(context, 'unregister', nodeId, () => this.#registry.remove(pool, seen, { force }));
    if (!result.ok) {
      this.#report(`node ${nodeId} could not be removed from pool ${pool}: ${result.error.message}`);
      return false;
    }
    if (result.value === 'later') return false;
    if (result.value === 'held') {
      if (!removal.force) this.#report(removal.held);
      return false;
    }
    context.actions.push({ kind: 'unregistered', node: nodeId, pool, orphaned: result.value });
    return true;
  }

  /** True if `fresh` may be the registered machine. It may have joined or come back since the snapshot of this tick. */
  #mayBeSameMachine(seen: RegisteredNode, fresh: ObservedNode): boolean {
    const compared = compareMachine(seen, fresh);
    if (compared !== 'unclear') return compared === 'same';
    return !this.#sources.snapshot.nodes.some(({ uid }) => uid === fresh.uid);
  }

  async #list(pool: string): Promise<readonly RegisteredNode[] | undefined> {
    const result = await attempt(this.#context, 'readRegistry', pool, () => this.#registry.list(pool));
    if (result.ok) return result.value;
    this.#report(readFailureMessage(pool, result.error.message));
    return undefined;
  }

  /** True if all nodes registered so far belonged to a cloud group, such as an Auto Scaling group. */
  #wereGrouped(): boolean {
    const { registration } = this.#context.ledger;
    return registration === undefined ? this.#sources.group !== undefined : registration.grouped === true;
  }

  /** Deletes the digest from the ledger, and the ended machines whose nodes are no longer registered. */
  #deleteDigest(pool: string, listed: readonly RegisteredNode[]): Promise<boolean> {
    const uids = new Set(listed.map(({ labels }) => labels[BERTH_LABELS.uid]));
    const ended = (this.#context.ledger.registration?.ended ?? []).filter((uid) => uids.has(uid));
    const grouped = this.#sources.group !== undefined && this.#wereGrouped();
    return this.#write({ pool, ...(grouped ? { grouped } : {}), ...(ended.length === 0 ? {} : { ended }) });
  }

  #write(registration: Registration): Promise<boolean> {
    return updateLedger(this.#context, (ledger: Ledger) => ({ ...ledger, registration }));
  }

  #report(message: string): void {
    this.#context.findings.push(registrationFailure(message));
  }
}

function readFailureMessage(pool: string, why: string): string {
  return `the registered nodes of pool ${pool} could not be read: ${why}. They count as eligible, and stay registered as they are`;
}

/** True if there is time left. Otherwise records that the tick ran out of time. */
export function hasTime(context: ObjectContext): boolean {
  if (context.clock() < context.deadline) return true;
  context.outOfTime = true;
  return false;
}
