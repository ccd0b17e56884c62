import { isAbsolute, join, normalize, sep } from 'node:path';
import { shellWord } from '../../lib/text.ts';
import {
  CONTROLLER_NODES,
  drainWarning,
  type EksTarget,
  editStep,
  SCHEDULE_FILE,
  WAIT_FOR_DEFINITION,
} from './eks-files.ts';
import { isTopicArn, notifyAdvice } from './shared-parts.ts';
import { CODE_FILE, IGNORE_FILE, MANIFESTS_FILE, type WrittenModule } from './terraform-module.ts';

/** What `berth init --terraform` prints. */

const COMPUTED_LIMITS = '  If a kubernetes_manifest holds the NodePool, add "spec.limits" to its computed_fields.';
const ADD_POOL = `If ${SCHEDULE_FILE} has no object for the NodePool yet, add one from: berth scaler manifests --example nodepool`;
const SHARE_GROUP = `To share the group after these steps, add clusterAutoscaler: "true" to config in ${SCHEDULE_FILE}, remove maxReplicas, and apply it.`;

export function moduleSteps(directory: string, written: WrittenModule, target: EksTarget, notify?: string): string[] {
  if (written.isUpgrade) return upgradeSteps(directory, written, target);
  const schedule = fileIn(directory, SCHEDULE_FILE);
  return [
    `Wrote a Terraform module into ${directory}: ${written.names.join(', ')}. Commit all of them.`,
    ...ignoreAdvice(directory, written),
    notifyAdvice(notify, { file: 'the module block', command: 'terraform apply' }),
    '',
    `1. ${editStep(target, schedule)}`,
    '',
    '2. Add this to the Terraform configuration of the cluster. The source is relative to that configuration.',
    '',
    ...moduleBlock(directory, target.cluster, notify).map((line) => line && `  ${line}`),
    '',
    ...(target.nodepool === undefined ? [] : [COMPUTED_LIMITS, '']),
    ...sizeStep(target),
    `${target.nodegroup === undefined ? 3 : 4}. Point kubectl at the cluster, set AWS_REGION to the cluster's region, and run:`,
    '',
    '  terraform init',
    '  terraform apply',
    `  kubectl apply -f ${fileIn(directory, MANIFESTS_FILE)}`,
    `  ${WAIT_FOR_DEFINITION}`,
    `  berth scaler check -f ${schedule} --prefix Berth --cluster ${target.cluster}`,
    ...drainWarning(target),
    `  kubectl apply -f ${schedule}`,
    '  berth doctor --prefix Berth   # a minute later; prints any missing step',
    '',
    'For Argo CD, eksctl and a trial that terminates nothing, see docs/terraform.md.',
  ];
}

function ignoreAdvice(directory: string, { mayIgnoreCode }: WrittenModule): string[] {
  if (!mayIgnoreCode) return [];
  return [
    `Your ${fileIn(directory, IGNORE_FILE)} stays as it is. Add the line !${CODE_FILE} to it, so that every clone has the code even if the repository ignores zip files.`,
  ];
}

function sizeStep({ nodegroup, nodepool, isShared }: EksTarget): string[] {
  if (nodegroup === undefined) return [];
  return [
    `3. Give the group ${nodegroup} these sizes in Terraform:`,
    '',
    '  min_size     = 0',
    ...(nodepool === undefined
      ? [
          `  max_size     = 10 # ${isShared ? 'or your own limit for Cluster Autoscaler' : 'the largest maxReplicas of the schedule'}`,
          '  desired_size = 3  # its replicas by day; a new group starts with this size',
        ]
      : [
          `  max_size     = ${CONTROLLER_NODES} # at least its replicas by day`,
          `  desired_size = ${CONTROLLER_NODES} # a new group starts with this size`,
        ]),
    '',
    '  In an aws_eks_node_group of your own, add scaling_config[0].desired_size to ignore_changes.',
    '',
  ];
}

function upgradeSteps(directory: string, written: WrittenModule, { nodepool, isShared }: EksTarget): string[] {
  const { names, downgradedFrom } = written;
  return [
    downgradedFrom === undefined
      ? `Upgraded the Terraform module in ${directory}: ${names.join(', ')}.`
      : `DOWNGRADED the Terraform module in ${directory}, which Berth ${downgradedFrom} wrote. To undo that, run this again with that version.`,
    names.includes(SCHEDULE_FILE)
      ? `${SCHEDULE_FILE} was missing, and is now the example. Do not apply it if you keep your schedule elsewhere.`
      : `${SCHEDULE_FILE} and your module block stay as they are, so edit them to change the cluster, the group or the alarms.`,
    ...(nodepool === undefined || names.includes(SCHEDULE_FILE) ? [] : [ADD_POOL]),
    ...(isShared && !names.includes(SCHEDULE_FILE) ? [SHARE_GROUP] : []),
    ...ignoreAdvice(directory, written),
    'Read CHANGELOG.md, and then run:',
    '',
    `  kubectl apply -f ${fileIn(directory, MANIFESTS_FILE)}`,
    '  terraform init',
    '  terraform apply',
  ];
}

function moduleBlock(directory: string, cluster: string, notify: string | undefined): string[] {
  const alarms = isTopicArn(notify) ? 'alarm_topic_arn' : 'alarm_email';
  return [
    'module "berth" {',
    `  source = ${hclString(localPath(directory).split(sep).join('/'))}`,
    '',
    '  # If this configuration creates the cluster, refer to it instead, as in module.eks.cluster_name:',
    `  cluster_name = ${hclString(cluster)}`,
    '',
    notify === undefined ? '  # alarm_email = "you@example.com"' : `  ${alarms} = ${hclString(notify)}`,
    '',
    "  # Unless the cluster's endpoint is open to all addresses, name private subnets of its VPC:",
    '  # subnet_ids = module.vpc.private_subnets',
    '',
    '  # A second cluster in this account and region needs another prefix, here and in the commands below:',
    '  # prefix = "Berth"',
    '}',
  ];
}

/** Terraform would look up any other path in its registry. */
function localPath(directory: string): string {
  const path = normalize(directory);
  return isAbsolute(path) || path.startsWith(`..${sep}`) ? path : `.${sep}${path}`;
}

function fileIn(directory: string, name: string): string {
  return shellWord(join(directory, name).replace(/^-/, './-'));
}

function hclString(text: string): string {
  return JSON.stringify(text).replace(/([$%])\{/g, '$1$1{');
}
