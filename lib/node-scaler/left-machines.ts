import { groupBy } from '../group-by.ts';
import { canonicalJson } from '../hash.ts';
import type { OrphanOutcome } from './context/registrations.ts';
import { tryCall } from './context/tick-context.ts';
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

/**
 * Machines that still have Berth's scale-in protection after their GameServerNode was deleted or pointed at another
 * group.
 */
export interface UnmanagedMachines {
  readonly object: string;
  readonly instances: readonly string[];
  readonly store: LedgerStore;
  /** The last valid specs of the objects that were deleted since the last tick. */
  readonly lastSpecs: readonly GameServerNodeSpec[];
  readonly owners: readonly Owner[];
}

/**
 * An existing GameServerNode that may have taken over such machines. If `machines` is unknown, it may have any of them.
 */
interface Owner extends Pick<ObjectOutcome, 'machines' | 'withTasks'> {
  readonly rules: readonly SessionRules[];
}

export interface ReleasePorts {
  snapshot(): Promise<ClusterSnapshot>;
  provider(object: string, spec: GameServerNodeSpec): Provider;
  /** Removes the scale-in protection from machines of any group. */
  release(instances: readonly string[]): Promise<Released>;
}

/** The result of removing scale-in protection. `released` have just lost it, and `gone` need no further attention. */
export interface Released {
  readonly released: readonly string[];
  readonly gone: readonly string[];
  /** The machines that stay protected, because Auto Scaling would otherwise terminate one. */
  readonly kept: NonNullable<Ledger['keptProtected']>;
}

const AGONES_ONLY: SessionRules = { honourSafeToEvict: false };

/**
 * Collects the rules for what counts as a game session, from existing GameServerNodes and the stored specs of deleted
 * ones.
 */
export function knownRules(
  objects: readonly GameServerNodeObject[],
  outcomes: readonly ObjectOutcome[],
  memories: Memories,
  times: CronTimes,
): Pick<UnmanagedMachines, 'lastSpecs' | 'owners'> {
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
 * Removes the scale-in protection from machines that are no longer managed and have no session, unless Auto Scaling
 * would then terminate one. Returns undefined if there was nothing to do or to report.
 */
export async function releaseLeftMachines(
  machines: UnmanagedMachines,
  ports: ReleasePorts,
): Promise<OrphanOutcome | undefined> {
  const { object, instances, store, owners } = machines;
  const actions: Action[] = [];
  const result = await tryCall(async () => {
    let ledger = await store.read();
    const protectedByBerth = new Set(ledger.protectedMachines);
    const left = instances.filter((instance) => protectedByBerth.has(instance));
    if (left.length === 0) return;
    // Copy the session rules into the ledger, because the stored spec of a deleted GameServerNode is dropped after this
    // tick.
    const sessionRules = ledger.sessionRules ? undefined : await rememberedRules(machines, ports);
    if (sessionRules !== undefined) ledger = await store.write({ ...ledger, sessionRules });
    const idle = idleAmong(left, ledger.sessionRules, owners, await ports.snapshot());
    if (idle.length === 0) return;
    const { released, gone, kept } = await ports.release(idle);
    if (released.length > 0) actions.push({ kind: 'unprotected', instances: released });
    const noLongerProtected = new Set([...released, ...gone]);
    const keptProtected = toReport(kept, owners);
    const hasChanged = canonicalJson(keptProtected) !== canonicalJson(ledger.keptProtected ?? []);
    if (noLongerProtected.size === 0 && !hasChanged) return;
    const staying = (ledger.protectedMachines ?? []).filter((instance) => !noLongerProtected.has(instance));
    await store.write(
      withProtection({ ...ledger, keptProtected }, staying, ledger.sessionRules, ledger.unbalanced === true),
    );
    if (ledger.keptProtected === undefined)
      actions.push(...keptProtected.map((one) => ({ kind: 'kept-protected', ...one }) as const));
  });
  const errors = (result.ok ? [] : [result.error]).map(
    ({ code, message, kind }): TickError => ({ operation: 'protect', subject: object, code, message, kind }),
  );
  if (actions.length + errors.length === 0) return undefined;
  return { name: object, report: { actions, errors, findings: [], outOfTime: false } };
}

/**
 * The still protected machines to warn about. Those that another GameServerNode now manages need no action from the
 * user.
 */
function toReport(kept: Released['kept'], owners: readonly Owner[]): Released['kept'] {
  const owned = new Set(owners.flatMap(({ machines = [] }) => machines));
  return kept
    .map(({ group, instances }) => ({ group, instances: instances.filter((one) => !owned.has(one)).sort() }))
    .filter(({ instances }) => instances.length > 0);
}

/**
 * Finds the session rules of a deleted GameServerNode. Stored specs have no name, so it picks the one whose group has
 * the machines.
 */
async function rememberedRules(
  { object, instances, lastSpecs }: UnmanagedMachines,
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

/**
 * Those of `instances` that have no session or task. Without `rules`, every pod except DaemonSet and static pods counts
 * as a session.
 */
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
    const newOwnerRules = owners.flatMap((owner) => (owner.machines?.includes(instance) === false ? [] : owner.rules));
    return [rules ?? AGONES_ONLY, ...newOwnerRules].some((one) => sessionsOn({ ...loadOf(residents, one), node }) > 0);
  });
  const kept = new Set([...busy.map(instanceOf), ...owners.flatMap(({ withTasks = [] }) => withTasks)]);
  return instances.filter((instance) => !kept.has(instance));
}
