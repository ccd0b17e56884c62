import type * as ec2 from 'aws-cdk-lib/aws-ec2';
import type * as iam from 'aws-cdk-lib/aws-iam';
import type * as secretsmanager from 'aws-cdk-lib/aws-secretsmanager';
import type { ScheduleInput } from '../../../lib/node-scaler/gameservernode/spec.ts';
import type { ByCron } from '../../../lib/node-scaler/gameservernode/window-fields.ts';
import type { BerthClockTimes } from '../clock-times.ts';
import type { BerthControlPlane } from '../control-plane.ts';

/** The props of `BerthAgents`. Strings and numbers must be known at synthesis, except in `startUpCommands`. */
export interface BerthAgentsProps {
  /** A control plane with `scheduler: true`, in any stack of the same app, account and region. */
  readonly berth: BerthControlPlane;
  readonly vpc: ec2.IVpc;
  /** The pool that the machines join. It is created if it is missing, and cannot be changed later. */
  readonly pool: string;
  /** ARM or x86. */
  readonly instanceType: ec2.InstanceType;
  /**
   * Machines that run even without work.
   *
   * @default 0
   */
  readonly minNodes?: number | undefined;
  /** The most machines that the group can have. */
  readonly maxNodes: number;
  /**
   * Labels of the nodes, for placement constraints.
   *
   * @default - none
   */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /**
   * Uses Spot Instances.
   *
   * @default false
   */
  readonly spot?: boolean | undefined;
  /**
   * Times at which the group has at least a given number of machines.
   *
   * @default - none
   */
  readonly schedules?: readonly (BerthClockSchedule | BerthSchedule)[] | undefined;
  /**
   * Seconds for which a node must be empty, or its tasks must fit elsewhere, before it is removed.
   *
   * @default 600
   */
  readonly idleSeconds?: number | undefined;
  /**
   * Memory that tasks cannot reserve, so that the system, Docker and the agent have it. 384 suits small machines.
   *
   * @default 0
   */
  readonly reservedMemoryMiB?: number | undefined;
  /**
   * Size of the root volume, which holds images, volumes and logs.
   *
   * @default 30
   */
  readonly diskGiB?: number | undefined;
  /**
   * Days for which CloudWatch keeps the output of the containers. It must be one of CloudWatch's periods, such as 7, 30 or 365.
   *
   * @default 14
   */
  readonly logDays?: number | undefined;
  /**
   * The subnets need a route to AWS's services and to your registries.
   *
   * @default - the private subnets with a NAT, else the public ones, else the isolated ones
   */
  readonly vpcSubnets?: ec2.SubnetSelection | undefined;
  /**
   * An image that is based on Amazon Linux 2023. When its id changes, Berth replaces the machines.
   *
   * @default - the newest Amazon Linux 2023 when a machine starts; a newer one replaces no machine
   */
  readonly machineImage?: ec2.IMachineImage | undefined;
  /**
   * Whether each machine gets a public IPv4 address, without which it reaches nothing from a public subnet.
   *
   * @default - true in the public subnets of `vpc`; elsewhere the subnet decides
   */
  readonly associatePublicIpAddress?: boolean | undefined;
  /**
   * Logins for private registries by host, such as `ghcr.io` or `docker.io`. Each secret is JSON with `username` and
   * `password`. It is read for every pull, so a new value needs no deployment.
   *
   * @default - the machines log in only to ECR
   */
  readonly registryCredentials?: Readonly<Record<string, BerthSecret>> | undefined;
  /**
   * The repository prefixes of ECR's pull through cache rules. The machines may create repositories and import images there.
   *
   * @default - none
   */
  readonly pullThroughCachePrefixes?: readonly string[] | undefined;
  /**
   * Directories of the machine within which services may use bind mounts. Missing ones are created.
   *
   * @default - none
   */
  readonly allowMounts?: readonly string[] | undefined;
  /**
   * Bash commands that a new machine runs once as root, after Docker has started and before the agent does. If one fails,
   * the machine does not join. `retry COMMAND` repeats a command for over two minutes.
   *
   * @default - none
   */
  readonly startUpCommands?: readonly string[] | undefined;
}

/** A secret of Secrets Manager, created or imported. */
export interface BerthSecret extends Pick<secretsmanager.ISecret, 'secretArn'> {
  readonly secretFullArn?: string | undefined;
  readonly encryptionKey?: { readonly keyArn: string } | undefined;
}

/** The props of `BerthAgents.addServiceRole`. */
export interface BerthServiceRoleProps extends Pick<iam.RoleProps, 'roleName' | 'description' | 'permissionsBoundary'> {
  /**
   * The other groups of the pool, on whose machines the service may run too. They must be in the same stack.
   *
   * @default - none
   */
  readonly otherGroups?: readonly { readonly role: iam.IRole }[] | undefined;
}

/** A schedule with `days`, `from` and `to`, as in a GameServerNode (docs/reference/node-groups.md). */
export interface BerthClockSchedule extends Omit<BerthSchedule, 'cron' | 'durationMinutes'>, BerthClockTimes {}

/** A schedule with `cron` and `durationMinutes`. */
export interface BerthSchedule extends Readonly<Omit<ByCron<ScheduleInput>, 'maxReplicas' | 'except'>> {
  readonly name: string;
  /** An IANA time zone, such as `Europe/Berlin`. */
  readonly timezone: string;
  /** When the schedule begins, such as `0 8 * * 1-5`. */
  readonly cron: string;
  readonly durationMinutes: number;
  /** The least number of machines during that time. */
  readonly replicas: number;
  /**
   * Seconds by which machines are ordered early.
   *
   * @default 0
   */
  readonly leadSeconds?: number | undefined;
  /**
   * Dates in `timezone` on which the schedule does not begin, such as `2027-12-24` or `2027-12-27..2027-12-31`.
   *
   * @default - none
   */
  readonly except?: readonly string[] | undefined;
  /**
   * Turns the schedule off.
   *
   * @default false
   */
  readonly suspend?: boolean | undefined;
}
