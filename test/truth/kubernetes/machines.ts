import { CallError } from '../../../lib/errors.ts';
import type { Group } from '../../../lib/node-scaler/state/observation.ts';
import type { Provider } from '../../../lib/node-scaler/state/ports.ts';
import type { Client } from './client.ts';
import { MERGE, NODES, node, patch, post } from './objects.ts';

/** A group of machines in memory whose nodes are in a real cluster. */
export class Machines {
  readonly #client: Client;
  #group: Group = { steady: true, desired: 0, min: 0, max: 10, instances: new Map(), terminateSuspended: false };
  #made = 0;
  /** Nodes whose machines were ended, in this order. */
  readonly ended: string[] = [];

  constructor(client: Client) {
    this.#client = client;
  }

  get desired(): number {
    return this.#group.desired;
  }

  /** Starts the machines that have been ordered. Each registers its node, which is ready. */
  async join(): Promise<void> {
    while (this.#liveCount() < this.#group.desired) {
      this.#made += 1;
      const [name, instance] = [`contract-${this.#made}`, `i-${this.#made}`];
      const labels = { contract: 'yes', 'eks.amazonaws.com/nodegroup': 'games' };
      const spec = { providerID: `aws:///eu-central-1a/${instance}` };
      const status = { conditions: [{ type: 'Ready', status: 'True' }] };
      await this.#client.ask(post(NODES, { ...node(name, { labels }, spec), status }));
      // Every new node has the taint `not-ready`, which the control plane removes.
      await this.#client.ask(patch(`${NODES}/${name}`, MERGE, { spec: { taints: null } }));
      this.#set(instance, 'InService');
    }
  }

  /** The provider as the node scaler sees it. */
  readonly provider: Provider = {
    capabilities: { changesSize: true },
    validate: async () => ({ problems: [], warnings: [] }),
    describe: async () => this.#group,
    inspect: async () => this.#group,
    locate: async (instances) =>
      new Map(instances.map((one) => [one, this.#group.instances.has(one) ? 'here' : 'gone'] as const)),
    increase: async ({ by, from }) => {
      if (from !== this.#group.desired) throw new CallError('conflict', '409', 'the group has changed');
      this.#group = { ...this.#group, desired: from + by };
    },
    endMachine: async ({ node: name, instance = '' }) => {
      this.ended.push(name);
      this.#set(instance, 'Terminating');
      this.#group = { ...this.#group, desired: this.#group.desired - 1 };
    },
  };

  #set(instance: string, state: string): void {
    this.#group = { ...this.#group, instances: new Map(this.#group.instances).set(instance, state) };
  }

  #liveCount(): number {
    return [...this.#group.instances.values()].filter((state) => state === 'InService').length;
  }
}
