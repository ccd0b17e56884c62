import { isTerminal } from '../../model/task-states.ts';
import type { Move } from '../state/record.ts';
import { FRESH } from './restart.ts';
import { countFailure, freeMoves, policyOf } from './rollout.ts';
import { type Round, type Slot, type Step, stopsOf } from './round.ts';
import { endOf, hasExited, isWanted, mayRun, ranFor, type SlotTask } from './slot-view.ts';
import { nextSequence, succeed } from './successor.ts';

/** A relocation that has failed keeps its turn for this long, so that the next try does not follow at once. */
const RETRY_MS = 30_000;

/** Begins a move if it is the slot's turn. `hasTurn` says that it has just given up another one. */
export function beginMove(round: Round, slot: Slot, aim: Pick<Move, 'kind' | 'template'>, hasTurn: boolean): Step {
  const { definition, progress, nodes, now } = round;
  const { moves, urgent } = progress;
  const isNext = freeMoves(definition, progress) > 0 && (urgent.size === 0 || urgent.has(slot.key));
  if (moves.has(slot.key) || !(hasTurn || isNext)) return { waits: true };
  const present = slot.tasks.find((task) => isWanted(task) && mayRun(task, nodes));
  const startFirst = policyOf(definition, progress.rollout).order === 'start-first' && present?.state === 'running';
  const newest = slot.tasks.at(-1);
  const elsewhere = aim.kind === 'relocation' && newest !== undefined && hasExited(newest);
  const step = succeed(round, slot, { ...FRESH, template: aim.template, startFirst, elsewhere });
  if (step.lack) return step;
  const checkAt = now + definition.progressDeadlineSeconds * 1000;
  moves.set(slot.key, { ...aim, slot: slot.key, sequence: nextSequence(round, slot), since: now, checkAt });
  return step;
}

/**
 * Follows the slot's move, and ends it if it has succeeded or failed. Answers with a step while the slot has two tasks.
 * A move whose plan took no effect, or whose template is no longer the target, is dropped.
 */
export function followMove(round: Round, slot: Slot): Step | 'dropped' | undefined {
  const { progress, nodes } = round;
  const listed = progress.moves.get(slot.key);
  const move = listed?.ended ? undefined : listed;
  const wanted = slot.tasks.filter(isWanted);
  const newest = wanted.at(-1);
  const isSuperseded = move?.kind === 'update' && move.template !== progress.rollout.target;
  const isBegun = move !== undefined && !isSuperseded && (newest?.sequence ?? move.sequence) >= move.sequence;

  if (!newest || wanted.length === 1) {
    if (!move) return undefined;
    if (isBegun) return void settle(round, slot, move, judgeAlone(round, slot, move));
    progress.moves.delete(slot.key);
    return 'dropped';
  }

  const keepOnly = (kept: SlotTask): Step => ({ stops: stopsOf(wanted.filter((task) => task !== kept)), again: true });
  const old = wanted.slice(0, -1).findLast((task) => mayRun(task, nodes));
  if (!old) return keepOnly(newest);
  if (!isBegun) return keepOnly(old);
  const verdict = judge(round, move, newest);
  // The move is ended by the next look, which knows that the old task was stopped.
  if (verdict === 'passed' && mayRun(newest, nodes)) return keepOnly(newest);
  if (verdict === 'passed') return keepOnly(old);
  settle(round, slot, move, verdict);
  return 'failure' in verdict || !mayRun(newest, nodes) ? keepOnly(old) : {};
}

type Verdict = 'passed' | { readonly failure: string } | { readonly checkAt: number };

function judge({ definition, progress, now, nodes }: Round, move: Move, task: SlotTask | undefined): Verdict {
  const monitor = policyOf(definition, progress.rollout).monitorSeconds * 1000;
  const { progressDeadlineSeconds } = definition;
  const ran = task && ranFor(task, now);
  if (task && hasExited(task)) {
    return ran !== undefined && ran >= monitor && monitor > 0 ? 'passed' : { failure: endOf(task) };
  }
  if (task && ran !== undefined && !isTerminal(task.state) && mayRun(task, nodes)) {
    return ran >= monitor ? 'passed' : { checkAt: (task.stateTimes.running ?? now) + monitor };
  }
  // A task that is lost with its node says nothing about its template. Its successor takes over the move.
  const checkAt = move.since + progressDeadlineSeconds * 1000;
  return now < checkAt ? { checkAt } : { failure: `did not run within ${progressDeadlineSeconds} seconds` };
}

/** Where a stopped task keeps its room, a move lasts until it has given it up, because the next move may need it. */
function judgeAlone(round: Round, { tasks }: Slot, move: Move): Verdict {
  const verdict = judge(round, move, tasks.find(isWanted));
  const checkAt = move.since + round.definition.progressDeadlineSeconds * 1000;
  const isHeld = tasks.some((task) => !isWanted(task) && !task.released && mayRun(task, round.nodes));
  return verdict === 'passed' && isHeld && round.now < checkAt ? { checkAt } : verdict;
}

function settle(round: Round, { key, name }: Slot, move: Move, verdict: Verdict): void {
  const { definition, progress, now } = round;
  if (verdict !== 'passed' && 'checkAt' in verdict) {
    progress.moves.set(key, { ...move, ...verdict });
    return;
  }
  const retryMs = move.kind === 'relocation' && verdict !== 'passed' ? RETRY_MS : 0;
  const pause = Math.max(retryMs, policyOf(definition, progress.rollout).delaySeconds * 1000);
  if (pause > 0) progress.moves.set(key, { ...move, ended: true, checkAt: now + pause });
  else progress.moves.delete(key);
  // The room that this move has needed or left may be what the next one lacks.
  const next = [...progress.blocked].find(([, { moving }]) => moving);
  if (next) progress.waiting.add(next[0]);
  if (move.kind !== 'update') return;
  if (verdict === 'passed') progress.rollout = { ...progress.rollout, proven: true };
  else
    countFailure(
      progress,
      definition,
      { slot: key, cause: `the new task of ${name} ${verdict.failure}` },
      round.extent,
    );
}
