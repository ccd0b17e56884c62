import { describe, expect, it } from 'vitest';
import { Dice } from '../../../test/models/plan-histories.ts';
import { accountWith } from '../../../test/support/builders.ts';
import type { NodeId, TaskId } from '../../ids.ts';
import { type Definition, policySchema } from '../../model/definition.ts';
import type { Task } from '../../model/task.ts';
import { templateSchema } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';
import { placementFor } from './demand.ts';
import { type PlacementRequest, Placer } from './placer.ts';
import { failedFilter, type Nodes } from './room.ts';
import { FreeCapacityIndex } from './vacancies.ts';

const template = templateSchema.parse({ image: 'web', reservations: { cpu: 1 } });
const serviceWith = (spread: string[]): Definition =>
  ({ ...policySchema.parse({}), spread, serviceId: 'web', run: 0 }) as Definition;

/** Nodes that count how often one is looked at: every fit test asks once whether its runtime is silent. */
function poolOf(
  count: number,
  cpuOf: (at: number) => number,
  labelsOf = (at: number) => ({ zone: `${at % 3}`, rack: `${at % 90}` }),
) {
  const fitChecks = { count: 0 };
  const nodes: Nodes = new Map();
  for (let at = 0; at < count; at++) {
    const account = accountWith({ nodeId: `n${at}`, capacity: { cpu: cpuOf(at) } });
    const labels = { 'berth.driver.container': 'true', ...labelsOf(at) };
    const node = { ...account, labels, addresses: [] };
    const get = (): boolean => fitChecks.count++ < 0;
    nodes.set(account.nodeId, Object.defineProperty(node, 'hasSilentRuntime', { get }));
  }
  return { nodes, fitChecks };
}

function place(placer: Placer, definition: Definition, slot: number, request: PlacementRequest): Task | undefined {
  const nodeId = placer.choose(request);
  const demand = nodeId && placementFor(definition, template, { taskId: `t${slot}` as TaskId, slot, nodeId });
  if (demand) placer.take(demand, request);
  return demand as Task | undefined;
}

describe('the placer', () => {
  it.each([[[]], [['zone', 'rack']], [['node.id']]])(
    'tests few of 2,000 nodes for a task, with spread %j',
    (spread) => {
      const definition = serviceWith(spread);
      const { nodes, fitChecks } = poolOf(2_000, () => 4);
      const { random } = new Dice(1);
      let draws = 0;
      const draw = (): number => {
        draws++;
        return random.fraction();
      };
      const unheard = new Set([...nodes.keys()].slice(1_000));
      const placer = new Placer(nodes, definition, draw, { avoided: [unheard] });
      const tasks = Array.from({ length: 100 }, (_, slot) =>
        place(placer, definition, slot, { template, avoid: [unheard] }),
      );
      for (const [at, task] of tasks.entries()) {
        const request = { template, releases: [task as Task], avoid: [unheard, new Set([task?.nodeId as NodeId])] };
        expect(place(placer, definition, 100 + at, request)?.nodeId).toMatch(/^n\d{1,3}$/);
      }
      expect(fitChecks.count / 200).toBeLessThanOrEqual(10);
      expect(draws / 200).toBeLessThanOrEqual(40);
    },
  );

  it('tests each node of a full pool once, however many slots find no room', () => {
    const { nodes, fitChecks } = poolOf(300, () => 0);
    const placer = new Placer(nodes, serviceWith([]), () => 0);
    for (let slot = 0; slot < 100; slot++) {
      expect([placer.choose({ template }), placer.explain({ template })]).toMatchObject([undefined, [{ nodes: 300 }]]);
    }
    expect(fitChecks.count).toBe(300);
  });

  it('chooses a node that none with room beats, as a comparison of all nodes shows', () => {
    for (let seed = 1; seed <= 60; seed++) {
      const dice = new Dice(seed);
      const definition = serviceWith(dice.pick([[], ['zone'], ['zone', 'rack']]).slice());
      const { nodes } = poolOf(
        12,
        () => dice.pick([0, 1, 3]),
        () => ({ zone: dice.pick(['a', 'b']), rack: dice.pick(['x', 'y', 'z']) }),
      );
      const some = (): Set<NodeId> => new Set([...nodes.keys()].filter(() => dice.oneIn(4)));
      const shared = some();
      const placer = new Placer(nodes, definition, () => dice.random.fraction(), { avoided: [shared] });
      const tasks: Task[] = [];
      for (let slot = 0; slot < 25; slot++) {
        const releases = tasks.length > 0 && dice.oneIn(3) ? tasks.slice(0, 1) : [];
        const request = { template, releases, avoid: dice.oneIn(2) ? [shared, some()] : [some(), shared] };
        const staying = tasks.slice(releases.length).map(({ nodeId }) => nodes.get(nodeId) as SchedulerNode);
        const rankOf = ({ nodeId, labels }: SchedulerNode): string => {
          const groups = definition.spread.map((_, at) => definition.spread.slice(0, at + 1));
          const counts = groups.map((keys) =>
            staying.filter((one) => keys.every((key) => one.labels[key] === labels[key])),
          );
          const own = staying.filter((one) => one.nodeId === nodeId);
          const rank = [
            ...request.avoid.map((set) => Number(set.has(nodeId))),
            ...[...counts, own].map(({ length }) => length),
          ];
          return String.fromCharCode(...rank.map((value) => 65 + value));
        };
        const fitting = [...nodes.values()].filter((node) => !failedFilter(node, definition, template, request));
        const excluded = placer.explain(request).reduce((sum, exclusion) => sum + exclusion.nodes, 0);
        const task = place(placer, definition, slot, request);
        const chosen = task && rankOf(nodes.get(task.nodeId) as SchedulerNode);
        expect([chosen, excluded], `seed ${seed}`).toEqual([fitting.map(rankOf).sort()[0], 12 - fitting.length]);
        if (!task) continue;
        tasks.splice(0, releases.length);
        tasks.push(task);
      }
    }
  });
});

it('offers a blocked service only the nodes that still have its amounts', () => {
  const { nodes } = poolOf(50, (at) => (at < 47 ? 0 : at));
  const vacancies = new FreeCapacityIndex(nodes.values());
  vacancies.update({ ...(nodes.get('n49' as NodeId) as SchedulerNode), free: {} });
  const candidatesFor = (cpu: number) => [
    ...vacancies.candidatesFor(serviceWith([]), { ...template, reservations: { cpu } }).keys(),
  ];
  expect([candidatesFor(1), candidatesFor(48), candidatesFor(49)]).toEqual([['n48', 'n47'], ['n48'], []]);
});
