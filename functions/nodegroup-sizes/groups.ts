import {
  type AutoScalingClient,
  type AutoScalingGroup,
  DescribeAutoScalingGroupsCommand,
  SetInstanceProtectionCommand,
} from '@aws-sdk/client-auto-scaling';
import {
  DescribeNodegroupCommand,
  DescribeUpdateCommand,
  type EKSClient,
  type Nodegroup,
  type NodegroupScalingConfig,
  ResourceInUseException,
  ResourceNotFoundException,
  type Update,
  UpdateNodegroupConfigCommand,
} from '@aws-sdk/client-eks';

export interface GroupClients {
  readonly eks: EKSClient;
  readonly autoScaling: AutoScalingClient;
}

/** The calls to AWS about the node groups of one cluster. They all end when the signal is aborted. */
export class NodegroupApi {
  readonly #clients: GroupClients;
  readonly #cluster: string;
  readonly #options: { readonly abortSignal: AbortSignal };

  constructor(clients: GroupClients, cluster: string, abortSignal: AbortSignal) {
    this.#clients = clients;
    this.#cluster = cluster;
    this.#options = { abortSignal };
  }

  /** Undefined if the group or its cluster does not exist. */
  async nodegroup(nodegroupName: string): Promise<Nodegroup | undefined> {
    const command = new DescribeNodegroupCommand({ clusterName: this.#cluster, nodegroupName });
    const found = await this.#clients.eks.send(command, this.#options).catch(ignoreError(ResourceNotFoundException));
    return found?.nodegroup;
  }

  /** The Auto Scaling group of a node group. Undefined if there is none. */
  async scalingGroup(nodegroupName: string): Promise<AutoScalingGroup | undefined> {
    const Filters = [
      { Name: 'tag:eks:cluster-name', Values: [this.#cluster] },
      { Name: 'tag:eks:nodegroup-name', Values: [nodegroupName] },
    ];
    let NextToken: string | undefined;
    do {
      const command = new DescribeAutoScalingGroupsCommand({ Filters, NextToken });
      const page = await this.#clients.autoScaling.send(command, this.#options);
      if (page.AutoScalingGroups?.length) return page.AutoScalingGroups[0];
      NextToken = page.NextToken;
    } while (NextToken);
    return undefined;
  }

  /** Returns the id of the update, or EKS's reason if the group is in use, as during another update. */
  async startUpdate(
    nodegroupName: string,
    scalingConfig: NodegroupScalingConfig,
  ): Promise<{ readonly id?: string | undefined; readonly refusal?: string }> {
    const command = new UpdateNodegroupConfigCommand({ clusterName: this.#cluster, nodegroupName, scalingConfig });
    try {
      return { id: (await this.#clients.eks.send(command, this.#options)).update?.id };
    } catch (error) {
      if (error instanceof ResourceInUseException) return { refusal: error.message };
      throw error;
    }
  }

  async describeUpdate(nodegroupName: string, updateId: string): Promise<Update | undefined> {
    const command = new DescribeUpdateCommand({ name: this.#cluster, nodegroupName, updateId });
    return (await this.#clients.eks.send(command, this.#options)).update;
  }

  async removeProtection({ AutoScalingGroupName }: AutoScalingGroup, InstanceIds: string[]): Promise<void> {
    const input = { AutoScalingGroupName, InstanceIds, ProtectedFromScaleIn: false };
    await this.#clients.autoScaling.send(new SetInstanceProtectionCommand(input), this.#options);
  }
}

function ignoreError(expected: abstract new (...parts: never[]) => Error): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof expected) return undefined;
    throw error;
  };
}
