import { driverLabel } from '../../lib/model/template.ts';
import { AGENT_LEVEL_LABELS, TEMPLATE_KEYS_LABELS } from '../../lib/model/template-keys.ts';
import type { RunningBerth } from '../beds/running-berth.ts';

type Services = Record<string, { readonly volumes?: readonly string[]; readonly [key: string]: unknown }>;

const LABELS = { ...AGENT_LEVEL_LABELS, ...TEMPLATE_KEYS_LABELS, [driverLabel('container')]: 'true' };
let pools = 0;

/** A lasting service of a file. The journal of the agents names it by its command. */
export const container = (image: string, command: string, more: Services[string] = {}): Services[string] => ({
  ...{ image, command, restart: 'always' },
  ...more,
});

/** A new pool whose nodes run containers, with the commands for its stack `s`. */
export async function containerPool(bed: RunningBerth, nodes: number) {
  const pool = `containers${++pools}`;
  const { journal } = await bed.addPool({ pool }, 0);
  const addNode = (nodeId: string) =>
    bed.berth.registerNode({ pool, nodeId, capacity: { cpu: 8_000, memory: 8_000 }, labels: LABELS });
  for (let node = 1; node <= nodes; node++) await addNode(`n${node}`);
  await bed.settle();
  const berth = (line: string, input = '') => bed.command(`${line} --pool ${pool}`, { input });
  return {
    ...{ pool, journal, berth, addNode },
    /** The named volumes need no declaration. */
    apply(services: Services, options = '', declared: object = {}) {
      const sources = Object.values(services).flatMap(({ volumes = [] }) => volumes.map((one) => one.split(':')[0]));
      const named = Object.fromEntries(sources.flatMap((name = '') => (name.startsWith('/') ? [] : [[name, {}]])));
      const file = { name: 's', services, volumes: { ...named, ...declared } };
      return berth(`apply -f - --timeout 3m ${options}`.trim(), JSON.stringify(file));
    },
    /** The node of each running task, sorted. */
    async nodesOf(name: string): Promise<string[]> {
      const { tasks } = await bed.berth.tasksByService(pool, `s_${name}`);
      return tasks.flatMap(({ state, nodeId }) => (state === 'running' ? String(nodeId) : [])).sort();
    },
  };
}
