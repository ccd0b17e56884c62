import { availableParallelism, hostname, networkInterfaces, totalmem } from 'node:os';
import type { ReportInput } from '../client/index.ts';
import { MACHINE_LABELS } from '../model/definition.ts';
import { AGENT_LEVEL_LABELS } from '../model/template-keys.ts';
import type { AgentOptions } from './options.ts';

/** Returns the node's configured address, or else the machine's first external one, preferably IPv4. */
export function addressOf({ address }: Pick<AgentOptions, 'address'>): string {
  if (address !== undefined) return address;
  const own = Object.entries(networkInterfaces())
    .filter(([name]) => !/^(docker|br-|veth|podman|cni|virbr)/.test(name))
    .flatMap(([, addresses]) => addresses ?? [])
    .filter((one) => !one.internal && !/^(169\.254\.|fe80:)/.test(one.address));
  return (own.find(({ family }) => family === 'IPv4') ?? own[0])?.address ?? '127.0.0.1';
}

export function registrationOf(options: AgentOptions, driverLabels: Readonly<Record<string, string>>): ReportInput {
  return {
    kind: 'registration',
    // Report the machine's whole memory, because a limit on the agent's own memory does not apply to its containers.
    capacity: { cpu: availableParallelism() * 1000, memory: Math.floor(totalmem() / 2 ** 20), ...options.capacity },
    addresses: [{ ip: addressOf(options) }],
    labels: {
      [MACHINE_LABELS.hostname]: hostname(),
      [MACHINE_LABELS.role]: 'worker',
      [MACHINE_LABELS.os]: process.platform,
      [MACHINE_LABELS.arch]: architecture(),
      ...options.labels,
      ...driverLabels,
      ...AGENT_LEVEL_LABELS,
    },
  };
}

/** Returns the CPU architecture as `uname -m` names it, which is what Swarm's constraints use. */
export function architecture(): string {
  const names: Record<string, string> = { x64: 'x86_64', arm64: 'aarch64' };
  return names[process.arch] ?? process.arch;
}
