// A program as it was written against 7deb614. It stays as it is: if it fails, mend Berth.
import assert from 'node:assert/strict';
import {
  type AgentCalls,
  connect,
  type HistoryCalls,
  type PlanUnderWay,
  type ReportOutcome,
  type SetAside,
  type SetAsideMessage,
  type Task,
} from '../../lib/client/index.ts';

type Env = Readonly<Record<string, string | undefined>>;

export const commands = [
  'service set shop --mode replicated --history-limit 3',
  'task history shop#1',
  'service scale shop --away 4-9,12',
  'node show first n1',
  'service remove shop',
];

export async function main(env: Env): Promise<void> {
  const berth = connect({ env });
  const agent: AgentCalls = berth;
  const history: HistoryCalls = berth;
  try {
    await berth.registerPool({ pool: 'first' });
    await agent.registerNode({ pool: 'first', nodeId: 'n1', capacity: { cpu: 1000 }, reservedPorts: '0-1023' });
    await history.setService({ serviceId: 'shop', mode: 'replicated', historyLimit: 2 });

    const task = { taskId: 'shop-1', serviceId: 'shop', slot: 1, nodeId: 'n1' };
    const { index } = await berth.snapshot('first');
    const placements = [{ ...task, resources: { cpu: 1000 } }];
    const placed = await berth.submit({ planId: 'first-1', pool: 'first', snapshotIndex: index, placements });
    assert.equal(placed.status, 'applied');

    const outcomes: ReportOutcome[] = [
      await agent.reportTask(task, { state: 'assigned' }),
      await agent.reportTask(task, { state: 'running', at: Date.now() as Task['createdAt'] }),
      await agent.reportTask({ ...task, taskId: 'other' }, { state: 'running' }),
      await agent.reportTask(task, { state: 'complete' }),
    ];
    assert.deepEqual(outcomes, ['unchanged', 'applied', 'not-found', 'applied']);
    const { tasks, refusals } = await berth.node('first', 'n1');
    assert.deepEqual([tasks, refusals.times], [[], []]);

    const slot = await history.taskHistory('shop#1');
    assert.deepEqual([slot.slotKey, slot.limit, slot.tasks.length], ['shop#1', 2, 1]);
    await history.waitForSweep(await history.scaleService('shop', [[1, 1]]));
    assert.deepEqual((await history.taskHistory('shop#1')).tasks, []);

    const underWay: readonly PlanUnderWay[] = (await berth.audit('first')).plansUnderWay;
    assert.deepEqual(underWay, []);
    const quarantine: SetAside = berth.quarantine;
    const messages: SetAsideMessage[] = await quarantine.list();
    assert.deepEqual(
      messages.map(({ planId }) => planId),
      [],
    );
    assert.equal(typeof (await quarantine.redrive(['nothing']))[0]?.refusal, 'string');
    const [discarded] = await berth.deadLetters.discard(['nothing']);
    assert.deepEqual([discarded?.result, discarded?.stored, typeof discarded?.refusal], [undefined, false, 'string']);
  } finally {
    berth.close();
  }
}
