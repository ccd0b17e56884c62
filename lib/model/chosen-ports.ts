import type { Placement } from './placement.ts';
import type { Template } from './template.ts';

/**
 * The ports that the scheduler chooses from. They lie above those that Linux gives to outgoing connections, and no common
 * server has its usual port among them.
 */
export const CHOSEN_PORTS = { from: 61_000, to: 65_535 } as const;

export type PublishedPort = Template['ports'][number];

/** Returns the label of the host port that the scheduler chose for entry `at` of a template's `chosenPorts`. */
export function labelOfChosenPort(at: number): string {
  return `chosen-${at}`;
}

/** All ports that a task publishes: those that its template names, and then those that were chosen for it. */
export function portsOfTask({ ports, chosenPorts = [] }: Template, task: Pick<Placement, 'ports'>): PublishedPort[] {
  const chosen = chosenPorts.flatMap((port, at) => {
    const claim = task.ports.find(({ label }) => label === labelOfChosenPort(at));
    return claim ? [{ ...port, published: claim.value }] : [];
  });
  return [...ports, ...chosen];
}

/** The variable in which a task finds a chosen port: `BERTH_PORT_80`, or `BERTH_PORT_53_UDP`. */
export function variableOfPort({ target, protocol }: Pick<PublishedPort, 'target' | 'protocol'>): string {
  return `BERTH_PORT_${target}${protocol === 'tcp' ? '' : `_${protocol.toUpperCase()}`}`;
}
