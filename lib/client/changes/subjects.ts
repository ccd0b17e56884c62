import type { StoppedTask } from '../answers/inventory/tasks.ts';
import type { Change } from './tell.ts';

export function ofService(pool: string, serviceId: string, code: string, did: string): Change {
  return { kind: 'service-changed', pool, serviceId, code, did };
}

export function ofStoppedTask({ task, result }: StoppedTask): Change | false {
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
