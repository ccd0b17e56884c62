import type { PlanId, PoolName } from '../../../ids.ts';
import { slotNameOf, type Task } from '../../../model/task.ts';
import { isBindMount } from '../../../model/volume-copies.ts';
import { listed, shellWord } from '../../../text.ts';
import type { Connection } from '../../connection.ts';
import { readPlanRecord } from '../../operator/inspect.ts';
import type { Scheduled } from '../../services/apply.ts';
import { tasksOfNode } from '../../stored/node-tasks.ts';
import { systemTime } from '../../system-time.ts';
import type { VolumeCalls } from '../../volumes/calls.ts';
import { copiesNamed } from '../../volumes/list.ts';
import type { Explanation } from '../answers.ts';
import { isStartOverdue, isStopOverdue, readStopLimits } from '../checks/late-tasks.ts';
import { readEvents } from '../events/events.ts';
import { unlessNoHistory } from '../events/events-table.ts';
import { openPlanProblems } from '../status/pool-problems.ts';
import { readStatus } from '../status/status.ts';
import { explanationOf, type Finding, findingOfProblem } from './finding.ts';
import { explainService } from './why-service.ts';

/** Explains what is neither a service nor a node of a pool. */

export async function poolFindings(connection: Connection, pool: PoolName): Promise<Finding[]> {
  const { problems, unread } = await readStatus(connection, pool);
  const findings = [
    ...problems.map(findingOfProblem),
    ...unread.map(({ what, reason }) => ({ says: `Berth cannot read ${what}: ${reason}`, trouble: true })),
  ];
  return findings.length > 0 ? findings : [{ says: `Pool ${pool} has no problems.` }];
}

export async function volumeFindings(berth: VolumeCalls, pool: string, asked: string): Promise<Finding[]> {
  return copiesNamed(await berth.volumes(pool), asked).map(({ name, copy: { nodeId, nodeStatus, services } }) => {
    const subject = isBindMount(asked) ? `The bind mount ${asked} has data` : `Volume ${name} has a copy`;
    const forget = `berth volume forget ${shellWord(name)} --node ${nodeId} --pool ${pool}`;
    const effect =
      nodeStatus === 'removed'
        ? 'If its machine is gone, so is that data.'
        : `Unless the service is movable, an agent group keeps that machine, and it is billed, even after the service is removed. To give up the data, run: ${forget}`;
    return {
      says: `${subject} on node ${nodeId}, which is ${nodeStatus}. It has been used by ${listed(services, 10)}. ${effect}`,
      trouble: nodeStatus !== 'ready',
      next: nodeStatus === 'ready' ? [] : [`berth volume list --pool ${pool}`],
    };
  });
}

/** Undefined if no plan has this id. */
export async function planFindings(connection: Connection, name: PlanId): Promise<Finding[] | undefined> {
  const record = await readPlanRecord(connection, name);
  if (!record) return undefined;
  const next = [`berth plan show ${name}`];
  if (record.kind === 'open') {
    const stuck = openPlanProblems(record, systemTime(connection)).map(findingOfProblem);
    return [...stuck, { says: `Plan ${name} is still being committed in pool ${record.pool}.`, next }];
  }
  const { status, rejectedNodes } = record.result;
  return [
    { says: `Plan ${name} has the status ${status}.`, trouble: status !== 'applied', next },
    ...rejectedNodes.slice(0, 10).map(({ nodeId, message }) => ({ says: `Node ${nodeId}: ${message}` })),
  ];
}

async function overdueStepOf(connection: Connection, task: Task): Promise<'started' | 'stopped' | undefined> {
  const now = systemTime(connection);
  if (isStopOverdue(task, now, await readStopLimits(connection, task.pool, [task]))) return 'stopped';
  if (!isStartOverdue(task, now)) return undefined;
  const neighbours: Task[] = [];
  // A damaged task is no reason to wait, and the status of the pool reports it.
  for await (const page of tasksOfNode(connection, task.pool, task.nodeId, { onDamaged: () => undefined }))
    neighbours.push(...page);
  return isStartOverdue(task, now, neighbours) ? 'started' : undefined;
}

export async function explainTask(client: Scheduled, task: Task): Promise<Explanation> {
  const { connection } = client;
  const { pool, taskId, state, nodeId, message, createdAt } = task;
  const slot = slotNameOf(task);
  const hasFailed = state === 'failed' || state === 'rejected';
  const { explanation } = await explainService(client, pool, slot);
  const failures = await unlessNoHistory(connection, () =>
    readEvents(connection, { since: createdAt, pool, service: slot, kinds: ['task-failed'] }),
  );
  const lastFailure = failures?.events.find((event) => event.taskId === taskId && event.lastLines);
  const own = {
    says: `Task ${taskId} of ${slot} on node ${nodeId} has the state ${state}${hasFailed && message ? `: ${message}` : '.'}`,
    trouble: hasFailed || !explanation.well,
    next: [`berth task show ${taskId} --pool ${pool}`, ...explanation.next],
  };
  const verb = await overdueStepOf(connection, task);
  const late = verb
    ? [
        {
          says: `Task ${taskId} should have ${verb} by now.`,
          trouble: true,
          next: [`berth why ${nodeId} --pool ${pool}`],
        },
      ]
    : [];
  return {
    ...explanationOf([own, ...late, ...explanation.says.map((says) => ({ says }))], []),
    ...(lastFailure && { lastFailure }),
  };
}
