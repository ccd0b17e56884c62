import { sha256 } from '../../hash.ts';
import type { TaskId } from '../../ids.ts';
import { isReserved } from '../../model/account.ts';
import { ANY_ADDRESS } from '../../model/address.ts';
import { CHOSEN_PORTS, labelOfChosenPort, type PublishedPort } from '../../model/chosen-ports.ts';
import { isPort, portOf } from '../../model/claims.ts';
import type { Placement } from '../../model/placement.ts';
import type { Template } from '../../model/template.ts';
import type { SchedulerNode } from '../state/node.ts';

const PORT_RANGE_SIZE = CHOSEN_PORTS.to - CHOSEN_PORTS.from + 1;

/**
 * Returns a task's port claims. The search for a dynamic port starts at a hash of the task's id, so that concurrent
 * services seldom collide, and a restarted task gets another port. If `node` has no free port, the result contains a
 * taken one, and so does not fit.
 */
export function portClaimsOf(template: Template, taskId: TaskId, node?: SchedulerNode): Placement['ports'] {
  const claims = template.ports.map((port) => claimOf(port, ''));
  if (!template.chosenPorts) return claims;
  const held = [...(node?.claims.keys() ?? []), ...(node?.sharers.keys() ?? [])].filter(isPort);
  const taken = new Set([...held.map((key) => portOf(key).number), ...claims.map(({ value }) => value)]);
  const isFree = (number: number): boolean =>
    !taken.has(number) && !(node && isReserved(node, { address: ANY_ADDRESS, number, protocol: undefined }));
  let offset = sha256(taskId).readUInt32BE();
  const next = (): number => CHOSEN_PORTS.from + (offset++ % PORT_RANGE_SIZE);
  for (const [at, port] of template.chosenPorts.entries()) {
    let published = next();
    for (let tried = 1; tried < PORT_RANGE_SIZE && !isFree(published); tried++) published = next();
    taken.add(published);
    claims.push(claimOf({ ...port, published }, labelOfChosenPort(at)));
  }
  return claims;
}

function claimOf({ published, protocol, hostIp }: PublishedPort, label: string): Placement['ports'][number] {
  return { ip: hostIp ?? '0.0.0.0', value: published, protocol, label, ignoreCollision: false };
}
