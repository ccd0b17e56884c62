import { type Lack, lacksOf, needsOf } from './needs.ts';
import type { Move, Rollout, SchedulerRecord } from './record.ts';
import { setOf, setText } from './slot-keys.ts';

type SetName = 'unsettled' | 'todo' | 'waiting' | 'urgent' | 'failed' | 'done';

/** A record while an evaluation works on it. */
export interface Progress
  extends Omit<SchedulerRecord, SetName | 'moves' | 'needs' | 'rollout'>,
    Record<SetName, Set<number>> {
  rollout: Rollout;
  readonly moves: Map<number, Move>;
  readonly blocked: Map<number, Lack>;
}

/** A service's first template needs no rollout: there is nothing to replace. */
export function progressOf({ needs, ...record }: SchedulerRecord, template: string): Progress {
  return {
    ...record,
    unsettled: setOf(record.unsettled),
    todo: setOf(record.todo),
    waiting: setOf(record.waiting),
    urgent: setOf(record.urgent),
    failed: setOf(record.failed),
    done: setOf(record.done),
    rollout: record.rollout ?? { template, target: template, state: 'complete' },
    moves: new Map(record.moves.map((move) => [move.slot, move])),
    blocked: lacksOf(needs),
  };
}

export function recordOf({ blocked, ...progress }: Progress): SchedulerRecord {
  return {
    ...progress,
    unsettled: setText(progress.unsettled),
    todo: setText(progress.todo),
    waiting: setText(progress.waiting),
    urgent: setText(progress.urgent),
    failed: setText(progress.failed),
    done: setText(progress.done),
    moves: [...progress.moves.values()].sort((a, b) => a.slot - b.slot),
    needs: needsOf(blocked),
  };
}

export function copyOf(progress: Progress): Progress {
  return progressOf(recordOf(progress), progress.rollout.template);
}

/** Takes a slot out of everything that would bring it up again. */
export function forget(progress: Progress, slot: number): void {
  for (const listed of [progress.todo, progress.waiting, progress.urgent, progress.moves, progress.blocked]) {
    listed.delete(slot);
  }
}
