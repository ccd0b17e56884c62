import type { PlanResult } from '../../model/result.ts';
import type { Change } from './tell.ts';

export function ofService(pool: string, serviceId: string, code: string, did: string): Change {
  return { kind: 'service-changed', pool, serviceId, code, did };
}

interface Stop {
  readonly task: Readonly<Record<'pool' | 'serviceId' | 'slot' | 'taskId' | 'nodeId', string>>;
  readonly result?: PlanResult;
}

export function ofStoppedTask({ task, result }: Stop): Change | false {
  if (result?.status !== 'applied') return false;
  const { pool, serviceId, slot, taskId, nodeId } = task;
  return { ...ofService(pool, serviceId, 'stop', `stopped task ${taskId} of ${slot}`), slot, taskId, nodeId };
}

export function ofNode(pool: string, nodeId: string, code: string, did: string): Change {
  return { kind: 'node-changed', pool, nodeId, code, did };
}

export function ofPool(pool: string, code: string, did: string): Change {
  return { kind: 'pool-changed', pool, code, did };
}
