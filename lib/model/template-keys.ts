import { newerKeys, type Template } from './template.ts';

/** An agent must never get a task whose template has a key that the agent does not know. */

const LABEL = 'berth.template.keys';
/** Grows whenever templates get further keys. Agents without the label know none of `newerKeys`. */
const LEVEL = 1;

/** The label that an agent registers if it passes all of `newerKeys`, and the options of a tmpfs, to its containers. */
export const TEMPLATE_KEYS_LABELS: Readonly<Record<string, string>> = { [LABEL]: String(LEVEL) };

/** The keys of `template` that only an agent with that label honours. */
export function newerKeysOf(template: Template): string[] {
  const keys = Object.keys(newerKeys).filter((key) => template[key as keyof typeof newerKeys] !== undefined);
  return template.mounts.some(({ options }) => options !== undefined) ? [...keys, 'mounts.options'] : keys;
}

/** True if the agent of a node with these labels does not honour every key of `template`. */
export function needsNewerAgent(template: Template, nodeLabels: Readonly<Record<string, string>> | undefined): boolean {
  return !(Number(nodeLabels?.[LABEL]) >= LEVEL) && newerKeysOf(template).length > 0;
}
