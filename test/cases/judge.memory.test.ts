import { describe, expect, it } from 'vitest';
import type { NodeId, PlanId, TaskId } from '../../lib/ids.ts';
import type { Account } from '../../lib/model/account.ts';
import { coreKey, portKey, volumeKey } from '../../lib/model/claims.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import type { Task } from '../../lib/model/task.ts';
import { CONTENT, type Content, NOW, place, problemsOf } from '../beds/judged-case.ts';
import { judged } from './judge.ts';
import type { CaseOutcome, Way } from './outcome.ts';
import { PURE_WAY } from './pure-way.ts';

/** The case with `other` over the expectations of its only plan. */
const expecting = (other: Content): Content => ({
  ...CONTENT,
  expect: { perPlan: [{ ...CONTENT.expect.perPlan[0], ...other }] },
});

/** The pure way, with its outcome changed by `spoil`. */
function spoiled(spoil: (outcome: CaseOutcome) => CaseOutcome): Way {
  return { ...PURE_WAY, name: 'spoiled', run: async (planCase, now) => spoil(await PURE_WAY.run(planCase, now)) };
}

const withResult = (other: Partial<PlanResult>) =>
  spoiled((outcome) => ({
    ...outcome,
    delivered: outcome.delivered.map((one) =>
      one.kind === 'result' ? { ...one, result: { ...one.result, ...other } } : one,
    ),
  }));

const withAccount = (other: (account: Account) => Partial<Account>) =>
  spoiled((outcome) => {
    const [[pool, accounts] = []] = [...outcome.after.accounts];
    const account = accounts?.get('n1' as NodeId);
    if (!pool || !accounts || !account) throw new Error('n1 is gone');
    const changed = new Map(accounts).set(account.nodeId, { ...account, ...other(account) });
    return { ...outcome, after: { ...outcome.after, accounts: new Map([[pool, changed]]) } };
  });

const withTask = (taskId: string, other: (task: Task) => Partial<Task> | undefined) =>
  spoiled((outcome) => {
    const tasks = new Map<string, Task>();
    for (const [key, task] of outcome.after.tasks) {
      const change = task.taskId === taskId ? other(task) : {};
      if (change) tasks.set(key, { ...task, ...change });
    }
    return { ...outcome, after: { ...outcome.after, tasks } };
  });

describe('a case of kind plan', () => {
  it('passes if everything came as expected and the state is consistent', async () => {
    expect(await problemsOf(CONTENT)).toEqual([]);
  });

  it('needs only plans and the status of each', async () => {
    expect(await problemsOf({ plans: [{}], expect: { perPlan: [{ status: 'invalid' }] } })).toEqual([]);
  });

  it.each([
    [
      { status: 'applied' },
      /^plan p1: expected status applied, came partial \(n2: 2 of cpu asked for, 0 of|1 of 1 free\)/,
    ],
    [{ rejectedNodes: [] }, 'plan p1: expected rejectedNodes [], came [n2: cpu]'],
    [{ rejectedNodes: [{ nodeId: 'n2', code: 'disk' }] }, 'plan p1: expected rejectedNodes [n2: disk], came [n2: cpu]'],
    [
      { committed: { placements: ['new', 'big'], stops: ['old'] } },
      'plan p1: expected committed.placements [big, new], came [new]',
    ],
    [{ committed: { placements: ['new'] } }, 'plan p1: expected committed.stops [], came [old]'],
    [
      { committed: { placements: ['new'], stops: ['old'], preemptions: ['gone'] } },
      'plan p1: expected committed.preemptions [gone], came []',
    ],
    [{ refresh: false }, 'plan p1: expected refresh false, came true'],
    [{ alreadyGone: [] }, 'plan p1: expected alreadyGone [], came [gone]'],
    [{ planId: 'p2' }, /^plan p1: expect\.perPlan is not in the order of the plans: it names "p2" here$/],
  ])('fails if it expects %j', async (other, problem) => {
    const problems = await problemsOf(expecting(other));
    expect(problems).toHaveLength(1);
    expect(problems[0]).toMatch(typeof problem === 'string' ? new RegExp(`^${escaped(problem)}$`) : problem);
  });

  it.each<[string, Way, string]>([
    [
      'a count of placements that the tasks contradict',
      withResult({ committed: { placements: 2, stops: 1, preemptions: 0 } }),
      'committed.placements says 2, the tasks at the end say 1',
    ],
    [
      'a result without the tasks that were gone',
      withResult({ alreadyGone: [] }),
      'expected alreadyGone [gone], came []',
    ],
    [
      'a stop without effect',
      withTask('old', () => ({ desiredState: 'running' })),
      'committed.stops says 1, the tasks at the end say 0',
    ],
    [
      'a placement without effect',
      withTask('new', () => undefined),
      'committed.placements says 1, the tasks at the end say 0',
    ],
    ['another placement', withTask('new', () => ({ jobIteration: 9 })), 'task new is not as its plan placed it'],
    [
      'a task that no plan names',
      withTask('idle', () => ({ desiredState: 'remove' })),
      'task idle was changed by no plan that was committed',
    ],
    ['a task that is gone', withTask('idle', () => undefined), 'task idle is gone; a plan deletes none'],
    [
      'a resource that does not add up',
      withAccount(({ free }) => ({ free: { ...free, cpu: 4 } })),
      'node n1: cpu: 4 free and 3 used do not make the capacity of 4',
    ],
    [
      'a resource from nowhere',
      withAccount(({ free }) => ({ free: { ...free, tpu: 1 } })),
      'node n1: tpu: 1 free and 0 used do not make the capacity of 0',
    ],
    [
      'a claim without a task',
      withAccount(({ claims }) => ({ claims: new Map(claims).set(portKey('::a', 81), 'new') })),
      'node n1: port/::a/81 is held by new, which does not claim it',
    ],
    [
      'a claim of another task',
      withAccount(({ claims }) => ({ claims: new Map(claims).set(portKey('::a', 80), 'old') })),
      'node n1: port/::a/80 is held by old, which does not claim it',
    ],
    [
      'a task without its claim',
      withAccount(({ claims }) => ({ claims: new Map(claims).set(coreKey(0), '!free') })),
      'node n1: core/0 is claimed by idle, held by nobody',
    ],
    [
      'a volume that is shared on',
      withAccount(() => ({ sharers: new Map([[volumeKey('v'), new Set(['old' as TaskId])]]) })),
      'node n1: volume/v is shared by [old], claimed by []',
    ],
    [
      'a port that is held past its holder and not shared',
      withTask('idle', () => ({ ports: [{ ip: '::a', value: 80, label: '', ignoreCollision: true }] })),
      'node n1: port/::a/80 is shared by [], claimed by [idle]',
    ],
    [
      'a task that released its resources too early',
      withTask('idle', () => ({ released: true })),
      'node n1: max-tasks: 999999998 free and 1 used do not make the capacity of 1000000000',
    ],
  ])('fails with %s', async (_outcome, way, problem) => {
    expect((await problemsOf(CONTENT, way)).join('\n')).toContain(problem);
  });

  it('fails if a port has two holders at the end and had one at first', async () => {
    const twice = withTask('idle', () => ({ ports: [{ ip: '::a', value: 80, label: '', ignoreCollision: false }] }));
    expect((await problemsOf(CONTENT, twice)).join('\n')).toContain(
      'node n1: port/::a/80 is claimed by idle and by new',
    );
  });

  it('fails if a plan got no result and is not in quarantine', async () => {
    const lost = spoiled((outcome) => ({ ...outcome, delivered: [{ kind: 'nothing', reason: 'it was lost' }] }));
    expect((await problemsOf(CONTENT, lost))[0]).toBe('plan p1: expected partial, came nothing: it was lost');
  });

  it('fails with the reason if it cannot be run', async () => {
    const broken: Way = { ...PURE_WAY, run: () => Promise.reject(new Error('the disk is full')) };
    expect(await problemsOf(CONTENT, broken)).toEqual(['it could not be run: the disk is full']);
  });

  it('gets the result of the first plan for a second one with the same id', async () => {
    const again = { planId: 'p1', pool: 'test', placements: [{ taskId: 'other', slot: 9, ...place }] };
    const twice = {
      ...CONTENT,
      plans: [...CONTENT.plans, again],
      expect: { perPlan: [CONTENT.expect.perPlan[0], CONTENT.expect.perPlan[0]] },
    };
    expect(await problemsOf(twice)).toEqual([]);
  });

  it('is run under names of its own and reported under the names of the file', async () => {
    const seen: string[] = [];
    const watched = spoiled((outcome) => {
      seen.push(...outcome.after.pools.keys(), ...[...outcome.after.tasks.values()].map(({ slotKey }) => slotKey));
      seen.push(...outcome.delivered.flatMap((one) => (one.kind === 'result' ? [one.result.planId as PlanId] : [])));
      return outcome;
    });
    expect(await problemsOf(expecting({ refresh: false }), watched)).toEqual([
      'plan p1: expected refresh false, came true',
    ]);
    expect(seen).toEqual([
      'case-3.test',
      'case-3.test#case-3.svc#1',
      'case-3.test#case-3.svc#5',
      'case-3.test#case-3.svc#2',
      'case-3.p1',
    ]);
  });

  it.each<[string, Content, RegExp]>([
    ['an expectation that the runner does not know', expecting({ cost: 1 }), /expect\.perPlan\[0\]\.cost: /],
    [
      'fewer expectations than plans',
      { ...CONTENT, expect: { perPlan: [] } },
      /expect\.perPlan: 1 plans, and expectations of 0/,
    ],
    ['an invalid node id', { ...CONTENT, nodes: [{ nodeId: 'n 1', capacity: {} }] }, /nodes\[0\]\.nodeId: /],
    [
      'an unknown state of a task',
      { ...CONTENT, tasks: [{ ...CONTENT.tasks[0], state: 'lost' }] },
      /tasks\[0\]\.state: /,
    ],
    ['no plans', { expect: { perPlan: [] } }, /plans: /],
    ['an unknown status', expecting({ status: 'fine' }), /expect\.perPlan\[0\]\.status: /],
  ])('that has %s is rejected', async (_what, content, problem) => {
    const problems = await problemsOf(content);
    expect(problems.length).toBeGreaterThan(0);
    for (const one of problems) expect(one).toMatch(/^not a case of kind plan: /);
    expect(problems.join('\n')).toMatch(problem);
  });

  it('may have notes for people on itself, its nodes and its tasks, and no other key', async () => {
    const [node, ...nodes] = CONTENT.nodes;
    const [task, ...tasks] = CONTENT.tasks;
    const notes = { tags: ['x'], source: 'a report', decision: 'it fits', description: 'old' };
    const noted = { nodes: [{ ...node, ...notes }, ...nodes], tasks: [{ ...task, ...notes }, ...tasks] };
    expect(await problemsOf({ ...CONTENT, ...notes, ...noted })).toEqual([]);
    expect(await problemsOf({ ...CONTENT, nodes: [{ ...node, comment: 'old' }, ...nodes] })).toEqual([
      'not a case of kind plan: nodes[0].comment: the runner does not know this key',
    ]);
  });
});

describe('a case of an unknown kind', () => {
  it.each([
    [undefined, 'not covered yet: cases that name no kind, and are none of the reaper or of the node scaler'],
    ['dance', 'not covered yet: cases of kind dance'],
  ])('is reported as a failure by every way of running it, if its kind is %s', async (kind, problem) => {
    const verdicts = [];
    for await (const one of judged({ id: 'W', kind, content: {} }, 0, [PURE_WAY, PURE_WAY], NOW)) verdicts.push(one);
    expect(verdicts).toEqual([
      { id: 'W', way: 'pure', problems: [problem] },
      { id: 'W', way: 'pure', problems: [problem] },
    ]);
  });
});

function escaped(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
}
