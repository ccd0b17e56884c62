import { randomUUID } from 'node:crypto';
import { CallError } from '../../errors.ts';
import { tryCall } from '../../node-scaler/context/tick-context.ts';
import { lifecyclePhaseOf } from '../../node-scaler/state/node-pool.ts';
import { type CloudOperation, type Group, WITHOUT_MACHINE } from '../../node-scaler/state/observation.ts';
import type { RecordOperations } from '../../node-scaler/state/ports.ts';
import { autoscalerProblem, CloudPool, type OperationState, type PoolOf, type PoolReading } from './cloud-pool.ts';
import { errorLine } from './error-text.ts';
import { errorsText, type GoogleApi, type ManagedInstance, type NodePool, type ZoneGroup } from './google-api.ts';

/** A group with the effects of Berth's operations that it does not show yet. */
interface Zone extends ZoneGroup {
  readonly desired: number;
  /** See `Group.instances`. */
  readonly states: ReadonlyMap<string, string>;
  readonly shortage: string | undefined;
  /** The number of new or recreated instances for which the zone has no machines. They are part of `desired`. */
  readonly unmet: number;
}

interface GkeReading extends PoolReading {
  readonly zones: readonly Zone[];
  /** The zones that take orders. */
  readonly open: readonly Zone[];
}

/** The most nodes of a pool in one zone. */
const ZONE_LIMIT = 1000;
/** An order without an operation to follow counts for so long, unless its machines show up. An operation takes seconds. */
const UNANSWERED_MS = 3 * 60_000;
/** Launch errors that are about one zone. A quota or a policy holds for the others too. */
const OF_ZONE = /RESOURCE_POOL_EXHAUSTED|INSUFFICIENT_CAPACITY/;
const EFFECTS: Readonly<Record<string, string>> = { NO_EXECUTE: 'NoExecute', PREFER_NO_SCHEDULE: 'PreferNoSchedule' };

/** A node pool of GKE. Its machines are created and deleted by name, in the managed instance group of each zone. */
export class GkePool extends CloudPool<GkeReading> {
  protected readonly growsDuringUpdate = true;
  readonly #api: GoogleApi;
  /** Why an operation could not be read. */
  #unread: string | undefined;

  constructor(api: GoogleApi, of: PoolOf) {
    super(of);
    this.#api = api;
  }

  protected async stateOf(path: string): Promise<OperationState> {
    const state = await tryCall(() => this.#api.operation(path));
    this.#unread = state.ok ? this.#unread : state.error.message;
    return state.ok ? state.value : 'running';
  }

  protected async read(): Promise<GkeReading | undefined> {
    const pool = await this.#api.nodePool(this.name);
    if (pool === undefined) return undefined;
    const groups = await Promise.all(pool.instanceGroupUrls.map((url) => this.#api.zoneGroup(url)));
    this.known = this.known.filter((one) => !this.#isSettled(one, groups));
    const zones = groups.map((group) => this.#zoneOf(group));
    const shortage = zones.flatMap((zone) => zone.shortage ?? []).join('; ');
    // Such instances are not deleted: one may start and get a game before its deletion runs.
    const short = zones.some((zone) => !this.#hasFailed(zone)) ? zones.filter(({ unmet }) => unmet > 0) : [];
    const unmet = short.reduce((sum, zone) => sum + zone.unmet, 0);
    const desired = zones.reduce((sum, zone) => sum + zone.desired, 0) - unmet;
    const max = this.maxWithin(ZONE_LIMIT * zones.length);
    // A blue-green upgrade that was cancelled keeps both sets of groups until it is completed or rolled back.
    const hasBothSets = new Set(zones.map(nameOf)).size < zones.length;
    const updating = pool.status === 'RECONCILING' || (hasBothSets && pool.updateInfo?.blueGreenInfo !== undefined);
    const frozenBecause = this.#frozenBecause(pool, updating);
    const group: Group = {
      steady: frozenBecause === undefined,
      frozenBecause,
      updating: updating || undefined,
      desired,
      ...(unmet > 0 && { unmet }),
      min: 0,
      max: Math.max(max - unmet, Math.min(max, desired)),
      instances: new Map(zones.flatMap(({ states }) => [...states])),
      stoppedInstances: new Set(groups.flatMap(({ instances }) => instances.filter(isOff).map(({ name }) => name))),
      terminateSuspended: false,
      taints: (pool.config?.taints ?? []).map(({ key, value = '', effect = '' }) => {
        return { key, value, effect: EFFECTS[effect] ?? 'NoSchedule' };
      }),
      ...(shortage !== '' && { shortage: errorLine(shortage) }),
    };
    return { group, zones, open: stayingOf(zones, pool), ...(await this.#checked(pool, short)) };
  }

  /** Each order is stored before it is sent: no group shows it until its operation has run. */
  protected async order({ open }: GkeReading, by: number, record: RecordOperations): Promise<void> {
    const failures: CallError[] = [];
    for (const [zone, count] of this.#spread(open, by)) {
      const requestId = randomUUID();
      // With its number, a name has at most the 63 characters that Compute Engine allows.
      const prefix = `${zone.baseInstanceName.slice(0, 52)}-${requestId.slice(0, 8)}`;
      const names = Array.from({ length: count }, (_, at) => prefix + at.toString(36).padStart(2, '0'));
      const order: CloudOperation = { kind: 'order', group: zone.path, since: this.of.clock(), prefix, count };
      const before = this.known;
      if (!(await record([...before, order]))) {
        throw new CallError('conflict', 'NotRecorded', 'the order could not be stored in time, so it was not sent');
      }
      const sent = await tryCall(() => this.#api.createInstances(zone.path, names, requestId));
      if (sent.ok) this.known = [...before, { ...order, path: sent.value }];
      else if (sent.error.kind === 'unknown') this.known = [...before, order];
      else if (sent.error.kind === 'rejected') this.known = this.#withRejected(order, sent.error);
      if (!sent.ok) failures.push(sent.error);
      await record(this.known);
    }
    const failure = failures.find(({ kind }) => kind === 'unknown') ?? failures[0];
    if (failure !== undefined) throw failure;
  }

  protected async end({ zones }: GkeReading, all: readonly string[], record: RecordOperations) {
    const failures = new Map<string, CallError>();
    const before = this.known;
    for (const { path: group, states } of zones) {
      const own = all.filter((name) => lifecyclePhaseOf(states.get(name)) !== 'leaving');
      if (own.length === 0) continue;
      const sent = await tryCall(() => this.#api.deleteInstances(group, own, randomUUID()));
      if (!sent.ok) for (const name of own) failures.set(name, sent.error);
      else
        this.known = [...this.known, { kind: 'end', group, since: this.of.clock(), path: sent.value, instances: own }];
    }
    if (this.known !== before) await record(this.known);
    return failures;
  }

  /** True for an order that has arrived, or never will. Its operation first gets some time to show its end. */
  #isSettled({ path, prefix, since, count = 1 }: CloudOperation, groups: readonly ZoneGroup[]): boolean {
    if (prefix === undefined) return false;
    const arrived = groups.flatMap(({ instances }) => instances.filter(({ name }) => name.startsWith(prefix)));
    const [hasArrived, isOld] = [arrived.length >= count, this.of.clock() - since >= UNANSWERED_MS];
    return path === undefined ? hasArrived || isOld : hasArrived && isOld;
  }

  /** The operations, with the rejection as the last failure of the zone. The next order then goes to another. */
  #withRejected(order: CloudOperation, { code, message }: CallError): CloudOperation[] {
    const others = this.known.filter((one) => !isFailedOrder(one, order.group));
    return [...others, this.failureOf(order, `${code}: ${message}`)];
  }

  /** A pool may keep the status ERROR for days while it works, so that freezes nothing. */
  #frozenBecause({ status, instanceGroupUrls }: NodePool, isUpdating: boolean): string | undefined {
    if (isUpdating) {
      const advice =
        status === 'RECONCILING'
          ? 'check what is blocking it (`gcloud container operations list`)'
          : 'finish its blue-green upgrade, or roll that back (`gcloud container node-pools rollback`)';
      const growth = this.of.spec.growDuringUpdate ? '' : '. With spec.growDuringUpdate it can grow in the meantime';
      return `GKE has been updating node pool ${this.name}: ${advice}${growth}`;
    }
    if (!/^(RUNNING|ERROR)/.test(status)) {
      return `node pool ${this.name} is ${status}: wait for that to finish, or see \`gcloud container operations list\``;
    }
    return instanceGroupUrls.length > 0 ? undefined : `node pool ${this.name} has no instance group: create it again`;
  }

  #hasFailed({ shortage, path }: Zone): boolean {
    return shortage !== undefined || this.failures.some((one) => isFailedOrder(one, path));
  }

  #zoneOf(group: ZoneGroup): Zone {
    const running = this.running.filter((one) => one.group === group.path);
    const asked = new Set(running.flatMap(({ instances = [] }) => instances));
    const counted = group.instances.filter((one) => lifecyclePhaseOf(lifecycleOf(one)) === 'live');
    const ending = counted.filter(({ name }) => asked.has(name)).length;
    const unseen = running.reduce((sum, { prefix, count = 0 }) => {
      return sum + Math.max(0, count - counted.filter(({ name }) => prefix && name.startsWith(prefix)).length);
    }, 0);
    // An instance that cannot be launched is no machine: it counts, but nobody should look for its node.
    const failing = counted.filter((one) => launchError(one) !== undefined);
    const stateOf = (one: ManagedInstance) => (failing.includes(one) ? WITHOUT_MACHINE : lifecycleOf(one));
    const states = group.instances
      .filter((one) => !failing.includes(one) || one.currentAction === 'RECREATING')
      .map((one) => [one.name, asked.has(one.name) ? 'Terminating' : stateOf(one)] as const);
    return {
      ...group,
      // The size and the list are two reads, and a change may come between them. The larger number orders nothing twice.
      desired: Math.max(group.targetSize, counted.length + unseen) - ending,
      states: new Map(states),
      unmet: failing.filter(
        (one) => one.currentAction !== 'CREATING_WITHOUT_RETRIES' && OF_ZONE.test(launchError(one) ?? ''),
      ).length,
      shortage: failing[0] && `zone ${nameOf(group)}: ${launchError(failing[0])}`,
    };
  }

  /** Each machine goes to the zone that has the fewest, and to one that has just failed only if all have. */
  #spread(zones: readonly Zone[], by: number): ReadonlyMap<Zone, number> {
    const counts = new Map<Zone, number>();
    const size = (zone: Zone) => zone.desired + (counts.get(zone) ?? 0);
    const rank = (zone: Zone) => size(zone) + (this.#hasFailed(zone) ? ZONE_LIMIT : 0);
    for (let placed = 0; placed < by; placed++) {
      const [next] = zones.filter((zone) => size(zone) < ZONE_LIMIT).sort((a, b) => rank(a) - rank(b));
      if (next !== undefined) counts.set(next, (counts.get(next) ?? 0) + 1);
    }
    return counts;
  }

  async #checked(
    { autoscaling, management, status, statusMessage, config }: NodePool,
    short: readonly Zone[],
  ): Promise<Omit<PoolReading, 'group'>> {
    const { name, region } = this.of.cluster;
    const update = `gcloud container node-pools update ${this.name} --cluster ${name} --location ${region}`;
    const channel = await this.#api.releaseChannel();
    // A release channel rejects both flags.
    const isInChannel = channel !== undefined;
    const againstUpgrade = isInChannel
      ? `in the release channel ${channel} it stays on, so set a maintenance window, or an exclusion with the scope no_minor_or_node_upgrades (\`gcloud container clusters update ${name} --location ${region}\`)`
      : `set a maintenance window or exclusion, or turn it off (\`${update} --no-enable-autoupgrade\`)`;
    const againstRepair = isInChannel
      ? `in the release channel ${channel} it stays on, so accept that`
      : `accept that, or turn it off (\`${update} --no-enable-autorepair\`)`;
    const warnings = [
      management?.autoUpgrade &&
        `auto-upgrade is on, and an upgrade terminates nodes with their pods: ${againstUpgrade}`,
      management?.autoRepair &&
        `auto-repair is on, and recreates a node that is not ready with its pods: ${againstRepair}`,
      (config?.spot || config?.preemptible) &&
        `node pool ${this.name} has Spot or preemptible machines, which Google terminates at short notice, whatever runs there: accept that, or use a pool of standard machines`,
      /ERROR/.test(status) &&
        `node pool ${this.name} is ${status} (${errorLine(statusMessage ?? 'no reason is given')}). Berth scales it anyway: check that its nodes work`,
      this.#unread && `an operation cannot be read, so its failure would not be seen: ${this.#unread}`,
      ...short.map(
        (zone) =>
          `zone ${nameOf(zone)} has no machines for ${zone.unmet} instances, so other zones are used instead. Google keeps trying, and until then they lower the maximum of the node pool`,
      ),
    ];
    return {
      problems: autoscaling?.enabled ? [autoscalerProblem(`${update} --no-enable-autoscaling`)] : [],
      warnings: warnings.filter((one) => typeof one === 'string'),
    };
  }
}

/** The name of the zone of a group. */
function nameOf({ path }: ZoneGroup): string | undefined {
  return path.split('/')[3];
}

/** The groups that a blue-green upgrade keeps: the new ones, or the old ones in a rollback. Otherwise all. */
function stayingOf(zones: readonly Zone[], { updateInfo }: NodePool): readonly Zone[] {
  const { phase = '', blueInstanceGroupUrls: blue, greenInstanceGroupUrls: green } = updateInfo?.blueGreenInfo ?? {};
  const urls = (phase.startsWith('ROLLBACK') ? blue : green) ?? [];
  const staying = zones.filter(({ path }) => urls.some((url) => url.endsWith(`/${path.split('/').at(-1)}`)));
  return staying.length > 0 ? staying : zones;
}

/** True if the instance is switched off, and its group does nothing about that. */
function isOff({ currentAction, instanceStatus }: ManagedInstance): boolean {
  return currentAction === 'NONE' && (instanceStatus === 'TERMINATED' || instanceStatus === 'STOPPED');
}

function isFailedOrder({ kind, group, error }: CloudOperation, of: string): boolean {
  return kind === 'order' && group === of && error !== undefined;
}

function launchError({ currentAction, lastAttempt }: ManagedInstance): string | undefined {
  return /CREATING/.test(currentAction) ? errorsText(lastAttempt?.errors) : undefined;
}

/** The state of an instance in the words of Auto Scaling. Any other word, such as STOPPING, holds its node. */
function lifecycleOf(instance: ManagedInstance): string {
  const { currentAction, instanceStatus = 'RUNNING' } = instance;
  // It still counts in the size of its group. See `Group.stoppedInstances`.
  if (isOff(instance)) return 'InService';
  if (currentAction === 'DELETING') return 'Terminating';
  if (currentAction === 'ABANDONING') return 'Detaching';
  if (/CREATING/.test(currentAction)) return 'Pending';
  if (!/^(NONE|VERIFYING|REFRESHING|RESTARTING)$/.test(currentAction)) return currentAction;
  if (/^(PROVISIONING|STAGING)$/.test(instanceStatus)) return 'Pending';
  return instanceStatus === 'RUNNING' ? 'InService' : instanceStatus;
}
