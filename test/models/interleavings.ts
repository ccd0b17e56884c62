import type { FoundItem } from '../../lib/plan-applier/items.ts';
import type { StoreRequest } from '../../lib/plan-applier/run.ts';
import {
  abandoning,
  deadLettered,
  discarding,
  hasWork,
  killed,
  MACHINE,
  type Machine,
  MOST_STEPS,
  partlyRead,
  partsUnderWay,
  redriven,
  type Scenario,
  started,
  stepped,
  type World,
  worldOf,
  written,
} from '../beds/stepped-appliers.ts';
import { ValueNumbers } from '../support/value-numbers.ts';
import type { OtherWrite } from './pool-model.ts';
import { violated } from './pool-properties.ts';

/** How often each disturbance may happen in one history, at any moment. Default: never. */
interface Budget {
  /** An applier starts while another one is paused, and both go on. */
  readonly rivals?: number;
  readonly crashes?: number;
  /** A write takes effect, or is cancelled, and its answer is lost. */
  readonly lostAnswers?: number;
  /** One of several parts is throttled, while the others take effect. */
  readonly throttles?: number;
  /** A write falls between the items of one read. */
  readonly tornReads?: number;
  /** The first message becomes a dead letter. It is redriven at any later moment. */
  readonly deadLetters?: number;
  /** An operator abandons the open plan, or discards a dead letter. */
  readonly abandons?: number;
}

export interface Search extends Scenario {
  readonly budget: Budget;
  /** Each happens once at any moment, in any order. */
  readonly writes?: readonly OtherWrite[];
}

interface State {
  readonly world: World;
  readonly budget: Budget;
  readonly writes: readonly OtherWrite[];
  readonly trail?: Trail;
}

/** The moves that have led to a state, the last one first. */
interface Trail {
  readonly name: string;
  readonly before: Trail | undefined;
}

/** A way from one state to the next. */
interface Move {
  readonly name: string;
  readonly next: () => World;
  readonly cost?: keyof Budget | undefined;
  readonly write?: OtherWrite;
}

/**
 * Tries every order of the requests and disturbances of `search`. Answers the number of states, and the statuses with which
 * the plans have ended. Throws the first broken property, with the moves that lead to it.
 *
 * Histories with fewer disturbances come first, and a state is left out if an equal one had as much budget left. Moves
 * without a cost are tried depth first, so that a cycle shows: the appliers could go on for ever.
 */
export function explore(search: Search, machine: Machine = MACHINE): { states: number; ends: string[] } {
  // `sent` and `commits` are for logs, no search comes near the limit of `tries`, and all states share the documents.
  const numbers = new ValueNumbers(['sent', 'commits', 'tries', 'documents']);
  const visited = new Map<string, readonly Budget[]>();
  const path = new Set<string>();
  const ends = new Set<string>();
  const world = { ...worldOf(search), machine: memoized(machine, numbers) };
  const later: State[] = [{ world, budget: search.budget, writes: search.writes ?? [] }];
  const isCovered = (key: string, { budget }: State) => visited.get(key)?.some((other) => covers(other, budget));
  const visit = (state: State): void => {
    const key = keyOf(state, numbers);
    if (path.has(key) || path.size > MOST_STEPS)
      told(state.trail, () => violated('Ends', 'the appliers go on for ever'));
    if (isCovered(key, state)) return;
    visited.set(key, (visited.get(key) ?? []).concat(state.budget));
    if (isAtRest(state.world)) ends.add(told(state.trail, () => endOf(state.world, search)));
    path.add(key);
    for (const next of movesOf(state).flatMap((move) => statesAfter(state, move, numbers))) {
      if (next.budget === state.budget) visit(next);
      else if (!isCovered(keyOf(next, numbers), next)) later.push(next);
    }
    path.delete(key);
  };
  while (later.length > 0) for (const state of later.splice(0)) visit(state);
  return { states: visited.size, ends: [...ends].sort() };
}

function memoized(machine: Machine, numbers: ValueNumbers): Machine {
  return {
    nextStep: numbers.memoized((before, now) => {
      const { run, ...step } = machine.nextStep(before, now);
      // Only logs tell who has stored a result.
      return { ...step, run: { ...run, decided: run.decided.map((one) => ({ ...one, stored: true })) } };
    }),
    afterResponse: numbers.memoized(machine.afterResponse),
    afterCommit: numbers.memoized(machine.afterCommit),
    afterWrite: numbers.memoized(machine.afterWrite),
  };
}

/** Adds the moves of `trail` to the error that `check` throws. */
function told<T>(trail: Trail | undefined, check: () => T): T {
  try {
    return check();
  } catch (cause) {
    const moves: string[] = [];
    for (let link = trail; link; link = link.before) moves.unshift(link.name);
    throw new Error(`${(cause as Error).message}\nafter: ${moves.join('; ')}`, { cause });
  }
}

/** Appliers have no names, so their order does not matter. */
function keyOf({ world, writes }: State, numbers: ValueNumbers): string {
  const appliers = world.appliers.map(
    ({ run, early, arrived }) =>
      `${numbers.of(run)}+${early.length && numbers.of(early)}+${arrived && numbers.of(arrived)}`,
  );
  const rest = [world.pool, world.queue, world.deadLetters, world.order, writes].map((part) => numbers.of(part));
  return [...rest, ...appliers.sort()].join();
}

function isAtRest(world: World): boolean {
  return world.appliers.length === 0 && world.deadLetters.length === 0 && !hasWork(world);
}

function endOf({ pool }: World, { plans }: Search): string {
  const statusOf = (id: string) => pool.committed.get(id)?.status ?? violated('Nothing lost', `${id} has no result`);
  return plans.map(({ planId }) => statusOf(planId)).join(' ');
}

function movesOf({ world, budget, writes }: State): Move[] {
  // Documents never change and disturb nobody, so one order of their writes and reads stands for all.
  const quiet = world.appliers.find(({ request }) => isAboutDocuments(request));
  if (quiet) return [{ name: 'documents', next: () => stepped(world, quiet) }];
  const moves: Move[] = writes.map((write) => ({ name: write.do, write, next: () => written(world, write) }));
  const add = (name: string, next: () => World, cost?: keyof Budget) => {
    if (!cost || budget[cost]) moves.push({ name, next, cost });
  };
  for (const applier of world.appliers) {
    const { type } = applier.request;
    const name = applier === world.appliers.at(-1) ? type : `${type} by a paused applier`;
    if (type !== 'parts') add(name, () => stepped(world, applier));
    for (const part of partsUnderWay(applier)) {
      add(`${name}: ${part}`, () => stepped(world, applier, undefined, part));
      add(`${name}: ${part}, answer lost`, () => stepped(world, applier, 'answer', part), 'lostAnswers');
      add(`${name}: ${part}, throttled`, () => stepped(world, applier, 'request', part), 'throttles');
    }
    add(`crash before ${name}`, () => killed(world, applier), 'crashes');
    // Any other request without an answer is only sent again, which is the same as a pause.
    if (type === 'commit') add(`${name}, answer lost`, () => stepped(world, applier, 'answer'), 'lostAnswers');
  }
  if (hasWork(world)) add('start', () => started(world), world.appliers.length > 0 ? 'rivals' : undefined);
  add('dead letter', () => deadLettered(world), 'deadLetters');
  add('abandon', () => abandoning(world), 'abandons');
  if (world.deadLetters.length > 0) {
    add('redrive', () => redriven(world));
    add('discard', () => discarding(world), 'abandons');
  }
  return moves;
}

function isAboutDocuments(request: StoreRequest): boolean {
  if (request.type !== 'read') return request.type === 'put-document';
  return request.refs.every(({ kind }) => kind === 'plan' || kind === 'decision');
}

function statesAfter(state: State, { name, next, cost, write }: Move, numbers: ValueNumbers): State[] {
  const trail = { name, before: state.trail };
  const world = told(trail, next);
  if (world === state.world) return [];
  const budget = cost ? spent(state.budget, cost) : state.budget;
  const writes = write ? state.writes.filter((other) => other !== write) : state.writes;
  return withTornReads(state, { world, budget, writes, trail }, numbers);
}

function covers(budget: Budget, other: Budget): boolean {
  return budget === other || Object.entries(other).every(([cost, left]) => left <= (budget[cost as keyof Budget] ?? 0));
}

function spent(budget: Budget, cost: keyof Budget): Budget {
  return { ...budget, [cost]: (budget[cost] ?? 0) - 1 };
}

/** `after`, and its variants in which a read has seen any subset of the changed items as they were `before`. */
function withTornReads(before: State, after: State, numbers: ValueNumbers): State[] {
  const states = [after];
  if (!after.budget.tornReads || after.world.pool === before.world.pool) return states;
  const trail = { name: 'torn read', before: after.trail };
  for (const applier of after.world.appliers) {
    if (applier.request.type !== 'read' || !before.world.appliers.includes(applier)) continue;
    const subsets: FoundItem[][] = [[]];
    for (const ref of applier.request.refs) {
      const was = before.world.pool.state.read(ref);
      if (numbers.of(was.value) === numbers.of(after.world.pool.state.read(ref).value)) continue;
      subsets.push(...subsets.map((subset) => [...subset, was]));
    }
    for (const { world, budget, writes } of states.filter((state) => state.budget.tornReads)) {
      for (const subset of subsets.slice(1)) {
        states.push({ world: partlyRead(world, applier, subset), budget: spent(budget, 'tornReads'), writes, trail });
      }
    }
  }
  return states;
}
