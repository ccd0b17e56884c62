import { groupBy } from '../group-by.ts';
import { canonicalJson } from '../hash.ts';
import type { CronTimes } from './gameservernode/cron-times.ts';
import { type GameServerNodeSpec, readSpec } from './gameservernode/spec.ts';
import { sessionRulesIn, withProtection } from './plan/protection.ts';
import type { ObjectOutcome } from './report/accept.ts';
import { withExactNames } from './report/exact-names.ts';
import type { Action, TickError } from './state/actions.ts';
import { providerOfGroup } from './state/detect-provider.ts';
import { instanceOf } from './state/membership.ts';
import type { Memories } from './state/memory.ts';
import type { ClusterSnapshot, GameServerNodeObject, Ledger } from './state/observation.ts';
import type { LedgerStore, Provider } from './state/ports.ts';
import { loadOf, nodeOf, type SessionRules, sessionsOn } from './state/sessions.ts';
import { type OrphanOutcome, tryCall } from './state/tick-context.ts';

/** Machines that an object has protected from scale-in and left: it was deleted, or names another group now. */
export interface LeftMachines {
  readonly object: string;
  readonly instances: readonly string[];
  readonly store: LedgerStore;
  /** The last valid specs of the objects that were deleted since the last tick. */
  readonly lastSpecs: readonly GameServerNodeSpec[];
  readonly owners: readonly Owner[];
}

/** An object that exists, and may have a left machine now. Without `machines` it may have any. */
interface Owner extends Pick<ObjectOutcome, 'machines' | 'withTasks'> {
  readonly rules: readonly SessionRules[];
}

export interface ReleasePorts {
  snapshot(): Promise<ClusterSnapshot>;
  provider(object: string, spec: GameServerNodeSpec): Provider;
  /** See `ReachedCluster`. */
  release(instances: readonly string[]): Promise<Released>;
}

/** The machines whose protection has just ended, and those that need no more attention for another reason. */
export interface Released {
  readonly released: readonly string[];
  readonly gone: readonly string[];
  /** The machines that stay protected, because their group would end one otherwise. */
  readonly kept: NonNullable<Ledger['keptProtected']>;
}

const AGONES_ONLY: SessionRules = { honourSafeToEvict: false };

/** What the objects of a cluster, and the memories of deleted ones, say about sessions. */
export function knownRules(
  objects: readonly GameServerNodeObject[],
  outcomes: readonly ObjectOutcome[],
  memories: Memories,
  times: CronTimes,
): Pick<LeftMachines, 'lastSpecs' | 'owners'> {
  const valid = (inputs: readonly unknown[]) =>
    inputs.flatMap((input) => {
      const read = input === undefined ? undefined : readSpec(input, times, true);
      return read === undefined || 'problems' in read ? [] : [read.spec];
    });
  const deleted = [...memories].filter(([uid]) => !objects.some((object) => object.uid === uid));
  const owners = objects.map(({ name, uid, spec }): Owner => {
    const outcome = outcomes.find((one) => one.name === name);
    const lastValid = (outcome?.memory ?? memories.get(uid))?.lastValid;
    return { ...outcome, rules: valid([spec, lastValid?.spec]) };
  });
  return { lastSpecs: valid(deleted.map(([, { lastValid }]) => lastValid?.spec)), owners };
}

/**
 * Ends the protection of each left machine that has no session, unless its group would then end a machine. Undefined if
 * there was nothing to do or to report.
 */
export async function releaseLeftMachines(
  machines: LeftMachines,
  ports: ReleasePorts,
): Promise<OrphanOutcome | undefined> {
  const { object, instances, store, owners } = machines;
  const actions: Action[] = [];
  const answer = await tryCall(async () => {
    let ledger = await store.read();
    const own = new Set(ledger.protectedMachines);
    const left = instances.filter((instance) => own.has(instance));
    if (left.length === 0) return;
    // The memory of a deleted object ends with this tick.
    const sessionRules = ledger.sessionRules ? undefined : await rememberedRules(machines, ports);
    if (sessionRules !== undefined) ledger = await store.write({ ...ledger, sessionRules });
    const idle = idleAmong(left, ledger.sessionRules, owners, await ports.snapshot());
    if (idle.length === 0) return;
    const { released, gone, kept } = await ports.release(idle);
    if (released.length > 0) actions.push({ kind: 'unprotected', instances: released });
    const over = new Set([...released, ...gone]);
    const keptProtected = toReport(kept, owners);
    const isNews = canonicalJson(keptProtected) !== canonicalJson(ledger.keptProtected ?? []);
    if (over.size === 0 && !isNews) return;
    const staying = (ledger.protectedMachines ?? []).filter((instance) => !over.has(instance));
    await store.write(
      withProtection({ ...ledger, keptProtected }, staying, ledger.sessionRules, ledger.unbalanced === true),
    );
    if (ledger.keptProtected === undefined)
      actions.push(...keptProtected.map((one) => ({ kind: 'kept-protected', ...one }) as const));
  });
  const errors = (answer.ok ? [] : [answer.error]).map(
    ({ code, message, kind }): TickError => ({ operation: 'protect', subject: object, code, message, kind }),
  );
  if (actions.length + errors.length === 0) return undefined;
  return { name: object, report: { actions, errors, findings: [], outOfTime: false } };
}

/** Nobody needs to act on the machines that another object has now: it ends them when its target falls. */
function toReport(kept: Released['kept'], owners: readonly Owner[]): Released['kept'] {
  const owned = new Set(owners.flatMap(({ machines = [] }) => machines));
  return kept
    .map(({ group, instances }) => ({ group, instances: instances.filter((one) => !owned.has(one)).sort() }))
    .filter(({ instances }) => instances.length > 0);
}

/** A memory does not have the name of its object, so it is recognised by the group that has the machines. */
async function rememberedRules(
  { object, instances, lastSpecs }: LeftMachines,
  ports: ReleasePorts,
): Promise<SessionRules | undefined> {
  for (const spec of lastSpecs) {
    const provider = spec.provider === 'auto' ? providerOfGroup(spec) : spec.provider;
    if (provider !== 'eks' && provider !== 'asg') continue;
    const providerOf = (one: GameServerNodeSpec) => ports.provider(object, one);
    const group = await tryCall(async () => {
      const exact = await withExactNames({ ...spec, provider }, providerOf);
      return providerOf(exact.spec).describe();
    });
    if (group.ok && instances.some((instance) => group.value?.instances.has(instance))) return sessionRulesIn(spec);
  }
  return undefined;
}

/** Without `rules`, any pod may be a session unless it belongs to the node, as that of a DaemonSet does. */
function idleAmong(
  instances: readonly string[],
  rules: SessionRules | undefined,
  owners: readonly Owner[],
  snapshot: ClusterSnapshot,
): string[] {
  const pods = groupBy(snapshot.pods, ({ nodeName }) => nodeName);
  const servers = groupBy(snapshot.gameServers, nodeOf);
  const left = new Set(instances);
  const busy = snapshot.nodes.filter((node) => {
    const instance = instanceOf(node) ?? '';
    if (!left.has(instance)) return false;
    const residents = { pods: pods.get(node.name) ?? [], servers: servers.get(node.name) ?? [] };
    const { gamePods, plainPods = [] } = loadOf(residents, AGONES_ONLY);
    if (rules === undefined && gamePods + plainPods.length > 0) return true;
    const theirs = owners.flatMap((owner) => (owner.machines?.includes(instance) === false ? [] : owner.rules));
    return [rules ?? AGONES_ONLY, ...theirs].some((one) => sessionsOn({ ...loadOf(residents, one), node }) > 0);
  });
  const kept = new Set([...busy.map(instanceOf), ...owners.flatMap(({ withTasks = [] }) => withTasks)]);
  return instances.filter((instance) => !kept.has(instance));
}
