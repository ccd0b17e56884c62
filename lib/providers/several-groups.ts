import { CallError } from '../errors.ts';
import type { NodegroupMatch } from '../node-scaler/gameservernode/generated-names.ts';
import { sumOfGroups } from '../node-scaler/state/node-groups.ts';
import type { Group, GroupUpdate, InstanceLocation } from '../node-scaler/state/observation.ts';
import type { Provider, Validation } from '../node-scaler/state/ports.ts';
import type { ScalingGroupProvider } from './scaling-group-provider.ts';

/** A pool of several node groups. Each call goes to the group that it is about, or to all. */
export class SeveralGroups implements Provider {
  readonly capabilities = { changesSize: true };
  readonly #providers: ReadonlyMap<string, ScalingGroupProvider>;
  /** The groups as they were read last. */
  #parts: ReadonlyMap<string, Group> = new Map();

  /** @param providers by name of the node group, in order of preference */
  constructor(providers: ReadonlyMap<string, ScalingGroupProvider>) {
    this.#providers = providers;
  }

  async matchNodegroups(): Promise<NodegroupMatch[]> {
    return (await this.#each((provider) => provider.matchNodegroups())).flat();
  }

  async validate(): Promise<Validation> {
    const all = await this.#each((provider) => provider.validate());
    const problems = new Map(all.flatMap((one) => one.problems).map((problem) => [problem.message, problem]));
    return { problems: [...problems.values()], warnings: all.flatMap(({ warnings }) => warnings) };
  }

  describe(): Promise<Group> {
    return this.#read('describe');
  }

  inspect(): Promise<Group> {
    return this.#read('inspect');
  }

  async locate(instances: readonly string[]): Promise<ReadonlyMap<string, InstanceLocation>> {
    // A node group that EKS creates or deletes may have no Auto Scaling group to compare with.
    const all = await this.#each(async (provider, name) =>
      this.#parts.get(name)?.steady === false && !this.#parts.get(name)?.updating
        ? []
        : [...(await provider.locate(instances))],
    );
    const found = all.flat();
    return new Map([...found, ...found.filter(([, location]) => location === 'here')]);
  }

  async increase(order: Parameters<Provider['increase']>[0]): Promise<void> {
    const provider = this.#providers.get(order.part ?? '');
    if (provider === undefined) throw new Error(`an order names ${order.part}, which is not in config.nodegroups`);
    await provider.increase(order);
  }

  async endMachine(machine: Parameters<Provider['endMachine']>[0]): Promise<void> {
    const { instance = '' } = machine;
    const [name = ''] = [...this.#parts].find(([, part]) => part.instances.has(instance)) ?? [];
    const provider = this.#providers.get(name);
    if (provider !== undefined) return provider.endMachine(machine);
    if (instance !== '' && (await this.locate([instance])).get(instance) === 'gone') return;
    const message = `the machine of node ${machine.node} is not in any group of config.nodegroups: it is not terminated`;
    throw new CallError('rejected', 'InstanceNotInGroup', message);
  }

  async protect(instances: readonly string[], isProtected: boolean): Promise<void> {
    await this.#each(async (provider, name) => {
      const own = instances.filter((instance) => this.#parts.get(name)?.instances.has(instance));
      if (own.length > 0) await provider.protect(own, isProtected);
    });
  }

  async currentUpdate(): Promise<GroupUpdate | undefined> {
    return (await this.#each((provider) => provider.currentUpdate())).find((update) => update !== undefined);
  }

  async #read(how: 'describe' | 'inspect'): Promise<Group> {
    this.#parts = new Map(await this.#each(async (provider, name) => [name, await provider[how]()] as const));
    return sumOfGroups(this.#parts);
  }

  #each<T>(call: (provider: ScalingGroupProvider, name: string) => Promise<T>): Promise<T[]> {
    return Promise.all([...this.#providers].map(([name, provider]) => call(provider, name)));
  }
}
