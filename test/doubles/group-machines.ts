import { AutoScalingServiceException } from '@aws-sdk/client-auto-scaling';
import { architectureOf, capacityOf, type Ec2, keepDisks } from '../../functions/agent-group/ec2.ts';
import type { Ports } from '../../functions/agent-group/resources.ts';
import { RequestLog } from '../permissions/request-log.ts';

interface Input {
  readonly InstanceId?: string;
  readonly ImageIds?: readonly string[];
}

/**
 * Auto Scaling and EC2 for the setup function of one agent group. A machine ends only when it is told to. As EC2 is eventually
 * consistent, a request to keep a disk takes effect only after `lateReads` reads have shown the old setting.
 */
export class GroupMachines {
  readonly log = new RequestLog();
  readonly machines = new Set<string>();
  /** The next request fails once for each entry: a machine's id for its termination, or `disk of ID`. */
  readonly refusing = new Set<string>();
  /** The terminated machines whose disks still exist. */
  readonly keptDisks: string[] = [];
  lateReads = 1;
  /** For each machine whose disk is to be kept, how many more reads show the old setting. */
  readonly #changes = new Map<string, number>();

  readonly ec2 = this.log.answering<Ec2>('ec2', (command) => {
    const { InstanceId = '', ImageIds = [] } = (command as { input: Input }).input;
    if (this.refusing.delete(`disk of ${InstanceId}`)) throw new Error('denied');
    const operation = this.log.requests.at(-1)?.operation;
    if (operation === 'ModifyInstanceAttribute' && !this.#changes.has(InstanceId))
      this.#changes.set(InstanceId, this.lateReads);
    if (operation === 'DescribeInstanceAttribute') return { BlockDeviceMappings: this.#readDisks(InstanceId) };
    return {
      InstanceTypes: [{ VCpuInfo: { DefaultVCpus: 2 }, MemoryInfo: { SizeInMiB: 2048 } }],
      Images: [{ Architecture: ImageIds[0] === 'ami-a' ? 'arm64' : 'x86_64' }],
    };
  });

  readonly ports: Omit<Ports, 'connection'> = {
    autoScaling: this.log.answering('autoscaling', (command) => {
      const { InstanceId = '' } = (command as { input: Input }).input;
      if (this.refusing.delete(InstanceId)) {
        throw new AutoScalingServiceException({ name: 'ScalingActivityInProgress', $fault: 'client', $metadata: {} });
      }
      if (this.machines.delete(InstanceId) && this.#keepsDisk(InstanceId)) this.keptDisks.push(InstanceId);
      return { AutoScalingGroups: [{ MaxSize: 3, Instances: [...this.machines].map((id) => ({ InstanceId: id })) }] };
    }),
    capacityOf: (instanceType) => capacityOf(this.ec2, instanceType),
    keepDisks: (instanceId, why) => keepDisks(this.ec2, instanceId, why, () => undefined),
    architectureOf: (imageId) => architectureOf(this.ec2, imageId),
  };

  #keepsDisk(machine: string): boolean {
    return (this.#changes.get(machine) ?? 0) < 0;
  }

  #readDisks(machine: string): object[] {
    const left = this.#changes.get(machine);
    if (left !== undefined) this.#changes.set(machine, left - 1);
    const Ebs = { VolumeId: 'vol-1', DeleteOnTermination: !this.#keepsDisk(machine) };
    return this.machines.has(machine) ? [{ DeviceName: '/dev/xvda', Ebs }] : [];
  }
}
