import { ConflictError } from '../../lib/errors.ts';
import type { NodeId } from '../../lib/ids.ts';
import { type Account, withResourceChange } from '../../lib/model/account.ts';
import { holdingOf } from '../../lib/model/holding.ts';
import { ownersOf } from '../../lib/model/owners.ts';
import type { Pool } from '../../lib/model/pool.ts';
import type { Profile } from '../../lib/model/profile.ts';
import type { Registration } from '../../lib/model/registration.ts';
import type { Task } from '../../lib/model/task.ts';
import type { Hearing } from '../../lib/task-reporter/hearing.ts';
import type { HeardNode, ReportStore, TaskChange } from '../../lib/task-reporter/ports.ts';
import type { EpochMs } from '../../lib/time.ts';

/** The tables of one pool in memory, as the task reporter uses them. Task ids are unique in it. */
export function memoryReportStore(pool: Pool) {
  const accounts = new Map<NodeId, Account>();
  const profiles = new Map<NodeId, Profile>();
  const tasks = new Map<string, Task>();
  const heard = new Map<NodeId, Omit<HeardNode, 'account'>>();
  let hearing: Hearing | undefined;
  let probedAt: EpochMs | undefined;

  function register({ account, description: { shares, ...described } }: Registration): void {
    const { nodeId, profile: revision } = account;
    const rest = { nodeId, revision, registeredAt: 0 as EpochMs, events: [] };
    accounts.set(nodeId, account);
    profiles.set(nodeId, { ...described, ...rest, owners: ownersOf(shares, revision) });
  }

  function writeTask({ before, image }: TaskChange): void {
    if (tasks.get(before.taskId)?.version !== before.version) throw new ConflictError('the task has changed');
    tasks.set(image.taskId, image);
  }

  const store: ReportStore = {
    readPool: async () => pool,
    poolsWithHeartbeats: async () => [pool.pool],
    read: async (_pool, wanted) => ({
      account: (node) => accounts.get(node),
      profile: (node) => (wanted.profiles.includes(node) ? profiles.get(node) : undefined),
      task: ({ taskId }) => tasks.get(taskId),
      window: () => undefined,
      removedAt: () => undefined,
    }),
    writeTask: async (change) => writeTask(change),
    storeImageVolumes: () => Promise.reject(new Error('these tables have no releases')),
    storeDigest: () => Promise.reject(new Error('these tables have no releases')),
    async commit(_pool, { nodeId, account, registration, ends }) {
      const version = (accounts.get(nodeId)?.version ?? 0) + 1;
      if (account && account.version !== version) throw new ConflictError('the account has changed');
      ends.forEach(writeTask);
      if (account && registration) register({ account, description: registration.description });
      const image = account ?? accounts.get(nodeId);
      const gives = ends.filter(({ before }) => !before.released).map(({ before }) => holdingOf(before));
      if (image) accounts.set(nodeId, { ...withResourceChange(image, { gives, takes: [] }), version });
    },
    async heard(_pool, node, heardAt, assumed) {
      const before = heard.get(node)?.heardAt;
      if (before === undefined || (!assumed && heardAt > before)) heard.set(node, { heardAt, assumed });
    },
    async probed(at) {
      if (at > (probedAt ?? 0)) probedAt = at;
    },
    readProbed: async () => probedAt,
    readHearing: async () => hearing,
    async writeHearing(_pool, next) {
      hearing = next;
    },
    wake: async () => undefined,
    readHeard: async () =>
      [...accounts.values()].map((account) => ({ account, heardAt: undefined, ...heard.get(account.nodeId) })),
    readTasksOn: async (_pool, node) => [...tasks.values()].filter(({ nodeId }) => nodeId === node),
  };
  return { store, accounts, profiles, tasks, register };
}
