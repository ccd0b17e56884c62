import { isDeepStrictEqual } from 'node:util';
import type { Placement } from '../../lib/model/placement.ts';
import type { Plan } from '../../lib/model/plan.ts';
import type { Task } from '../../lib/model/task.ts';
import type { Decision } from '../../lib/plan-applier/decision.ts';
import { discrepancies, overcommitted } from '../../sim/invariants/no-overcommit.ts';
import type { MemoryState } from '../doubles/memory-store.ts';
import { capacity } from './node-model.ts';
import { nodesIn, verdictOf } from './plan-model.ts';
import { afterPlan, byNode, type Effects, keyOf, type PoolModel, slotOf } from './pool-model.ts';

/** The properties of the plan applier. docs/contributing/testing.md says what each means. */
export type Property =
  | 'No overcommit'
  | 'Books add up'
  | 'One task a slot'
  | 'Atomic moves'
  | 'By the rules'
  | 'Whole'
  | 'Once'
  | 'Counted once'
  | 'In order'
  | 'Nothing lost'
  | 'Ends';

export function violated(property: Property, how: string): never {
  throw new Error(`${property}: ${how}`);
}

export function checkSame(property: Property, what: string, actual: unknown, expected: unknown): void {
  const [is, should] = [JSON.stringify(actual), JSON.stringify(expected)];
  if (is === should || (is && should && isDeepStrictEqual(JSON.parse(is), JSON.parse(should)))) return;
  violated(property, `${what} is ${is}, expected ${should}`);
}

/** The stored items that the properties are about. */
export type Items = Pick<MemoryState, 'accounts' | 'tasks' | 'windows' | 'volumes' | 'fences'>;

/** Holds after every write, also between two parts of a plan. */
export function checkBooks({ accounts, tasks, volumes }: Items, model: PoolModel): void {
  const holders = [...tasks.values()].filter(({ released }) => !released);
  const held = byNode(holders);
  for (const id of new Set([...accounts.keys(), ...held.keys()])) {
    const [account, node] = [accounts.get(id), model.nodes.get(id)];
    if (!account || !node) violated('Books add up', `node ${id} was removed, and still has tasks or an account`);
    const audited = { account, tasks: held.get(id) ?? [] };
    for (const [name, used] of overcommitted(audited)) {
      if (node.former.every((spec) => used > capacity(spec, name)))
        violated('No overcommit', `${used} ${name} on ${id}`);
    }
    for (const problem of discrepancies(audited)) violated('Books add up', `${id}: ${problem}`);
  }
  const claims = holders.flatMap((task) =>
    task.volumes.filter(({ scope }) => scope === 'pool').map((volume) => ({ ...volume, taskId: task.taskId })),
  );
  for (const source of new Set([...volumes.keys(), ...claims.map((claim) => claim.source)])) {
    const own = claims.filter((claim) => claim.source === source);
    const hasWriter = own.some(({ mode }) => mode === 'single-writer');
    if (hasWriter && own.length > 1) violated('No overcommit', `the single writer of volume ${source} is not alone`);
    const { writer, sharers = [] } = volumes.get(source) ?? {};
    const stored = [writer, ...sharers].flatMap((holder) => holder?.split('#')[0] ?? []).sort();
    checkSame(
      'Books add up',
      `volume ${source}`,
      [writer !== undefined, stored],
      [hasWriter, own.map(({ taskId }) => taskId).sort()],
    );
  }
}

/**
 * Holds between the parts of `plan`: an agent never sees a task beside the one that it replaces. The `later` plans of its batch
 * may add tasks to the slot, as they could after it.
 */
export function checkSlots({ tasks }: Items, plan: Plan, later: readonly string[]): void {
  for (const placement of plan.placements) {
    if (placement.replaces === undefined || tasks.get(keyOf(placement))?.planId !== plan.planId) continue;
    const live = [...tasks.values()].filter(
      (task) =>
        !later.includes(task.planId) &&
        slotOf(task) === slotOf(placement) &&
        task.desiredState === 'running' &&
        !hasEnded(task),
    );
    if (live.length > 1) violated('One task a slot', `${live.map(keyOf).join(' and ')} are live`);
  }
}

function hasEnded({ state }: Task): boolean {
  return state !== 'assigned' && state !== 'running';
}

function roomOf({ resources, ports, cores, devices, volumes }: Placement) {
  return { resources, ports, cores, devices, volumes };
}

/** Holds unless a plan is between its commit point and its end: the items show all committed plans, and nothing else. */
export function checkWhole({ accounts, tasks, windows, fences }: Items, model: PoolModel): void {
  for (const key of new Set([...tasks.keys(), ...model.tasks.keys()])) {
    const [is, should] = [tasks.get(key), model.tasks.get(key)];
    checkSame(
      'Whole',
      `task ${key}`,
      is && [is.nodeId, is.planId, is.desiredState, hasEnded(is), !is.released && roomOf(is)],
      should && [
        should.placement.nodeId,
        should.placedBy,
        should.desired,
        should.ended,
        should.holds && roomOf(should.placement),
      ],
    );
  }
  for (const id of new Set([...fences.keys(), ...model.fences.keys()])) {
    checkSame('Whole', `the fence of ${id}`, fences.get(id)?.fence, model.fences.get(id));
  }
  for (const [id, { rejections, eligible, drain, isDown, spec }] of model.nodes) {
    const { times = [], surplus } = windows.get(id) ?? {};
    const account = accounts.get(id);
    checkSame('Counted once', `the score of ${id}`, times.length + (surplus?.count ?? 0), rejections);
    checkSame('Counted once', `the eligibility of ${id}`, account?.eligibility === 'eligible', eligible);
    checkSame(
      'Whole',
      `node ${id}`,
      [account?.drain, account?.status === 'down', account?.capacity.cpu],
      [drain, isDown, spec.capacity.cpu],
    );
  }
}

/**
 * The pool as it is, and as an applier may see it. Writes of others since it began to read may count as having come after
 * the plan, so there is a view for each subset of them.
 */
export type Views = readonly [PoolModel, ...PoolModel[]];

/** Judges a decision at the moment at which it is committed. Answers the views after the plan. */
export function judgeDecision(views: Views, plan: Plan, decision: Decision): Views {
  const { status, rejectedNodes, ineligibleNodes } = decision.result;
  const [model, ...earlier] = views;
  const rejected = new Set<string>(rejectedNodes.map(({ nodeId }) => nodeId));
  const commits = (verdict: string) => verdict === 'applied' || verdict === 'partial';
  const effects: Effects = {
    accepted: new Set(nodesIn(plan).filter((node) => commits(status) && !rejected.has(node))),
    counted: decision.groups.filter(({ operations }) => operations[0]?.do === 'count').map(({ nodeId }) => nodeId),
  };
  if (plan.allAtOnce && status === 'partial') violated('Whole', `${plan.planId} is all at once, and partial`);
  if (earlier.length === 0) {
    checkExactly(model, plan, decision, effects);
  } else {
    const verdicts = views.map((view) => verdictOf(view, plan));
    for (const node of new Set(plan.placements.map(({ nodeId }) => nodeId))) {
      const isAccepted = effects.accepted.has(node);
      if (verdicts.some((verdict) => (commits(verdict.status) && !verdict.rejected.has(node)) === isAccepted)) continue;
      violated(
        'By the rules',
        `no view lets ${node} ${isAccepted ? 'accept' : 'reject'} ${JSON.stringify(decision.result)}`,
      );
    }
  }
  if (status === 'invalid') return views;
  const after = afterPlan(model, plan, effects);
  checkSame('Counted once', `the list of nodes that ${plan.planId} marks`, ineligibleNodes, after.marked);
  return [after.model, ...earlier.map((view) => afterPlan(view, plan, effects).model)];
}

/** If nobody else has written meanwhile, a plan has one right result. */
function checkExactly(model: PoolModel, plan: Plan, { result }: Decision, effects: Effects): void {
  const { status, rejected } = verdictOf(model, plan);
  const { committed, alreadyGone } = afterPlan(model, plan, effects);
  const codes = new Map<string, string>(result.rejectedNodes.map(({ nodeId, code }) => [nodeId, code]));
  const isCounted = (node: string) => effects.counted.includes(node);
  const actual = [...codes].map(([node, code]) => [node, code, isCounted(node)]);
  const expected = [...rejected].map(([node, { code, counts }]) => [
    node,
    code ?? codes.get(node),
    counts ?? isCounted(node),
  ]);
  checkSame(
    'By the rules',
    `the result of ${plan.planId}`,
    [result.status, actual.sort(), result.committed, result.alreadyGone.toSorted(), result.refreshIndex],
    [status, expected.sort(), committed, alreadyGone, rejected.size > 0 ? result.index : 0],
  );
}
