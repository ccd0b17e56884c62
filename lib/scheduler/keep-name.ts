import { ANY_ADDRESS, readAddress } from '../model/address.ts';
import type { Definition } from '../model/definition.ts';
import {
  isLoopback,
  isPublishedOnSamePort,
  MAX_ADDRESSES_PER_NAME,
  portName,
  type ServiceName,
  stackOfService,
} from '../model/service-names.ts';
import type { SchedulerContext } from './ports.ts';
import type { RoundReader } from './read-round.ts';
import type { RecordKeeper } from './record-keeper.ts';
import type { ServingTask } from './serving.ts';
import type { Progress } from './state/progress.ts';

/**
 * Updates the record by which agents resolve the service's name to other nodes. Tasks are read only if the service
 * publishes a port.
 */
export async function syncServiceName(
  context: SchedulerContext,
  definition: Definition,
  reader: RoundReader,
  record: RecordKeeper,
): Promise<void> {
  record.progress.serviceName = await buildServiceName(context, definition, reader, record.progress);
  await record.notifyAgents();
}

async function buildServiceName(
  { store }: SchedulerContext,
  { pool, serviceId, removed }: Definition,
  reader: RoundReader,
  progress: Progress,
): Promise<ServiceName | undefined> {
  const template = removed ? undefined : await store.readTemplate(pool, progress.rollout.target);
  const stack = template && stackOfService(serviceId, template);
  if (stack === undefined || !template) return undefined;
  const name = { serviceId, stack, networks: template.networks };
  let ports = template.ports.filter(isPublishedOnSamePort).map(portName);
  if (ports.length === 0) return { ...name, addresses: [], isLocal: true };
  const addresses = new Set<string>();
  // The members of a clustered application may have to resolve each other before any of them is healthy.
  const options = { early: template.resolveBeforeHealthy };
  for await (const serving of reader.servingTasks(progress, MAX_ADDRESSES_PER_NAME, options)) {
    for (const task of serving) {
      const address = addressOf(task);
      if (address === undefined || addresses.size >= MAX_ADDRESSES_PER_NAME) continue;
      addresses.add(address);
      const offered = task.ports
        .filter((port) => isPublishedOnSamePort(port) && readAddress(port.address) === address)
        .map(portName);
      ports = ports.filter((port) => offered.includes(port));
    }
    if (addresses.size >= MAX_ADDRESSES_PER_NAME) break;
  }
  const replaced = addresses.size === 0 ? await reader.replacedTasks(progress) : [];
  const leaving = [...new Set(replaced.flatMap((task) => addressOf(task) ?? []))]
    .sort()
    .slice(0, MAX_ADDRESSES_PER_NAME);
  return { ...name, addresses: [...addresses].sort(), ...(leaving.length > 0 && { leaving }), ports };
}

/** Returns a task's address for service discovery. It needs a reachable IP, and equal host and container ports. */
function addressOf({ ports }: ServingTask): string | undefined {
  const address = readAddress(ports.find(isPublishedOnSamePort)?.address ?? '');
  return address === undefined || address === ANY_ADDRESS || isLoopback(address) ? undefined : address;
}
