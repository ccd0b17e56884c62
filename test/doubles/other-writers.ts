import type { ServiceId } from '../../lib/ids.ts';
import { accountOf, withResourceChange } from '../../lib/model/account.ts';
import { decideNodeChange } from '../../lib/model/change-node.ts';
import { NODE_FIELDS, withFieldTimes } from '../../lib/model/field-times.ts';
import { holdingOf } from '../../lib/model/holding.ts';
import type { Pool } from '../../lib/model/pool.ts';
import { poolVolumesOf, volumeAfterChange } from '../../lib/model/pool-volume.ts';
import { type Task, taskKeyOf } from '../../lib/model/task.ts';
import { decideReport, needsCleanupWithNode, orphanedTask } from '../../lib/model/task-report.ts';
import { isTerminal } from '../../lib/model/task-states.ts';
import { expiryAfter } from '../../lib/time.ts';
import type { OtherWrite } from '../models/pool-model.ts';
import { SENT_AT } from '../support/plans.ts';
import type { MemoryState } from './memory-store.ts';

const NODE_CHANGES = {
  drain: { kind: 'drain', drain: true },
  down: { kind: 'status', status: 'down' },
  eligible: { kind: 'eligibility', eligibility: 'eligible' },
  ineligible: { kind: 'eligibility', eligibility: 'ineligible' },
} as const;

/** Does in one step what the reporter, the reaper or the client write to the database. False if there is nothing to write. */
export function writeAsOther(state: MemoryState, write: OtherWrite): boolean {
  const pool = state.pool as Pool;
  switch (write.do) {
    case 'start':
    case 'end': {
      const task = state.tasks.get(write.task);
      const decision = task && decideReport(task, { state: write.do === 'end' ? 'failed' : 'running' }, SENT_AT);
      if (task && decision?.kind === 'write') replaceTask(state, task, decision.image);
      return decision?.kind === 'write';
    }
    case 'reap':
      return isTerminal(state.tasks.get(write.task)?.state ?? 'running') && state.tasks.delete(write.task);
    case 'register': {
      const { nodeId } = write.spec;
      const account = accountOf(write.spec, state.accounts.get(nodeId), `since ${pool.index}`);
      const report = { at: SENT_AT, place: 0, message: 'm' };
      state.accounts.set(nodeId, write.byAgent ? withFieldTimes(account, NODE_FIELDS, report) : account);
      state.events.set(nodeId, state.events.get(nodeId) ?? []);
      return true;
    }
    case 'remove':
      if (!state.accounts.has(write.node)) return false;
      for (const task of state.tasks.values()) {
        if (task.nodeId === write.node && needsCleanupWithNode(task))
          replaceTask(state, task, orphanedTask(task, SENT_AT, 'removed'));
      }
      for (const items of [state.accounts, state.events, state.windows]) items.delete(write.node);
      state.pool = { ...pool, index: pool.index + 1 };
      return true;
    case 'remove-service':
      for (const task of state.tasks.values()) {
        if (task.serviceId === write.service)
          replaceTask(state, task, { ...task, desiredState: 'remove', version: task.version + 1 });
      }
      state.pool = {
        ...pool,
        index: pool.index + 1,
        removedServices: [...(pool.removedServices ?? []), write.service as ServiceId],
      };
      return true;
    case 'configure':
      state.pool = { ...pool, index: pool.index + 1, settings: { ...pool.settings, stopRelease: write.stopRelease } };
      return true;
    case 'fence':
      if (write.fence <= (state.fences.get(write.evalId)?.fence ?? -1)) return false;
      state.fences.set(write.evalId, { fence: write.fence, expiresAt: expiryAfter(SENT_AT, 3600) });
      return true;
    default: {
      const account = state.accounts.get(write.node);
      const decision = account && decideNodeChange(account, NODE_CHANGES[write.do], SENT_AT);
      if (decision?.kind !== 'write') return false;
      state.accounts.set(write.node, decision.image);
      state.events.set(write.node, [...(state.events.get(write.node) ?? []), decision.event]);
      return true;
    }
  }
}

function replaceTask(state: MemoryState, before: Task, image: Task): void {
  state.tasks.set(taskKeyOf(image), image);
  const exchange = { gives: image.released && !before.released ? [holdingOf(before)] : [], takes: [] };
  const account = state.accounts.get(image.nodeId);
  if (account)
    state.accounts.set(image.nodeId, { ...withResourceChange(account, exchange), version: account.version + 1 });
  for (const source of poolVolumesOf(exchange)) {
    const volume = state.volumes.get(source);
    if (volume) state.volumes.set(source, { ...volumeAfterChange(volume, exchange), version: volume.version + 1 });
  }
}
