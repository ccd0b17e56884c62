import { ConflictError } from '../errors.ts';
import type { NodeId, PoolName } from '../ids.ts';
import type { Account } from '../model/account.ts';
import type { Marks, Pool } from '../model/pool.ts';
import type { NodeEvent, Profile } from '../model/profile.ts';
import type { NodeDescription } from '../model/registration.ts';
import type { RejectionWindow } from '../model/rejection-window.ts';
import type { Task } from '../model/task.ts';
import type { Clock, EpochMs } from '../time.ts';
import type { ReporterEvent, StatedStatus } from './events.ts';
import type { Backlog, Hearing } from './hearing.ts';

export type TaskAddress = Pick<Task, 'slotKey' | 'taskId'>;

/** The items of a pool that are read together. */
export interface Wanted {
  readonly accounts: readonly NodeId[];
  readonly profiles: readonly NodeId[];
  readonly tasks: readonly TaskAddress[];
  readonly windows: readonly NodeId[];
  readonly removals: readonly NodeId[];
}

/** The items that some reports are about. A look-up returns undefined if there is no such item. */
export interface Stored {
  /** Throws PermanentError if the item is damaged. */
  account(node: NodeId): Account | undefined;
  /** Throws PermanentError if the item is damaged. */
  task(address: TaskAddress): Task | undefined;
  profile(node: NodeId): Profile | undefined;
  window(node: NodeId): RejectionWindow | undefined;
  removedAt(node: NodeId): EpochMs | undefined;
}

/** Replaces a task, on the condition that it is still `before`. */
export interface TaskChange {
  readonly before: Task;
  readonly image: Task;
}

/** One transaction on a node. */
export interface NodeCommit {
  readonly nodeId: NodeId;
  /**
   * The next version of the account, if more changes than what `ends` release. Without it the account is updated in
   * place, so that plans that change it meanwhile do not fail the transaction.
   */
  readonly account?: Account | undefined;
  /** The profile that belongs to `account`, the revision that it was made from, and the account before. */
  readonly registration?:
    | {
        readonly description: NodeDescription;
        readonly basedOn: number | undefined;
        readonly before: Account | undefined;
      }
    | undefined;
  /** Added to the events of the node. */
  readonly events: readonly NodeEvent[];
  /** Tasks that end. The store releases what they hold. */
  readonly ends: readonly TaskChange[];
  readonly window?: { readonly before: RejectionWindow | undefined; readonly image: RejectionWindow };
  /** The pool's marks after one was taken. The transaction fails if they have changed, or if a plan is open. */
  readonly marks?: Marks | undefined;
  /** If set, the transaction fails unless this is still the node's last sign of life. */
  readonly heardAt?: EpochMs | undefined;
}

/** Thrown if the machine of a registration is another node. The node is then decided again without the registration. */
export class MachineElsewhereError extends ConflictError {}

/** The reason why a message that may have overtaken its node's registration goes back to the queue. Nothing has failed. */
export class NotRegisteredYetError extends Error {
  override readonly name = 'NotRegisteredYetError';

  constructor(pool: PoolName, node: NodeId) {
    super(`node ${node} of pool ${pool} is not registered yet, or not with this sender`);
  }
}

/** A node and its last sign of life, which is undefined if none is stored. */
export interface HeardNode {
  readonly account: Account;
  readonly heardAt: EpochMs | undefined;
  /** True if `heardAt` is only the time at which a check has first seen the node. */
  readonly assumed?: boolean | undefined;
}

/** The tables, as the task reporter needs them. Reads are consistent. Every call throws store errors. */
export interface ReportStore {
  readPool(name: PoolName): Promise<Pool | undefined>;
  read(pool: Pool, wanted: Wanted): Promise<Stored>;
  /** One plain conditional write. */
  writeTask(change: TaskChange): Promise<void>;
  /** Stores the digest of the template with this hash, unless one is stored, or the deployment has no scheduler. */
  storeDigest(pool: Pool, template: string, digest: string): Promise<void>;
  /** Stores the unkept `VOLUME` paths of that template's image, unless the deployment has no scheduler. */
  storeImageVolumes(pool: Pool, template: string, paths: readonly string[]): Promise<void>;
  /** Also throws MachineElsewhereError. */
  commit(pool: Pool, commit: NodeCommit, now: EpochMs): Promise<void>;
  /** Stores a sign of life, unless a later one is stored. */
  heard(pool: Pool, node: NodeId, at: EpochMs, assumed?: true): Promise<void>;
  /** Stores the time at which a probe was sent, unless a later one is stored. */
  probed(at: EpochMs): Promise<void>;
  readProbed(): Promise<EpochMs | undefined>;
  readHearing(pool: Pool): Promise<Hearing | undefined>;
  /** Throws ConflictError unless `before` is still stored. */
  writeHearing(pool: Pool, hearing: Hearing, before: Hearing | undefined): Promise<void>;
  /** Tells those who watch the pool that these nodes have changed. */
  wake(pool: Pool, nodes: readonly NodeId[]): Promise<void>;
  poolsWithHeartbeats(): Promise<PoolName[]>;
  /** Every node of a pool whose account can be read. */
  readHeard(pool: Pool): Promise<HeardNode[]>;
  /** The tasks that the by-node index lists, which may lag. Damaged ones are left out. */
  readTasksOn(pool: Pool, node: NodeId): Promise<Task[]>;
}

/** The reports queue, as the checks of heartbeats need it. */
export interface ReportsQueue {
  /** Undefined if the queue does not answer. */
  backlog(): Promise<Backlog | undefined>;
  send(body: string): Promise<void>;
}

/** Everything that the task reporter takes from outside. */
export interface ReporterContext {
  readonly store: ReportStore;
  readonly queue: ReportsQueue;
  readonly clock: Clock;
  /** Nothing is started after this time. */
  readonly deadline: EpochMs;
  readonly sleep: (ms: number) => Promise<void>;
  /** A number from 0 to below 1. */
  readonly random: () => number;
  /** The incarnation of a node that is registered for the first time. */
  readonly newIncarnation: () => Account['incarnation'];
  /** Called as soon as what the event tells is stored. */
  readonly tell: (event: ReporterEvent) => void;
  /** Called once a status that an agent has reported is stored. */
  readonly stated?: (change: StatedStatus) => void;
  /** Called with tasks whose end is stored. A task may come again with a repeated report. */
  readonly ended?: (tasks: readonly Task[], lastLinesOf?: (task: TaskAddress) => string | undefined) => void;
  /** Called with the reports that have taken effect, and with each write that lost against another. */
  readonly count: (what: 'applied' | 'conflicts', count: number) => void;
}
