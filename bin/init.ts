import { Command } from 'commander';
import { InitError, type InitOptions, initApp } from '../infra/init/index.ts';
import { EXIT, type ExitStatus } from '../lib/cli/frame/io.ts';
import { rejectRepeats } from '../lib/cli/frame/options.ts';
import { PACKAGE_ROOT } from '../lib/installation/root.ts';
import { printable } from '../lib/schema.ts';
import { ENGINE_ENV } from '../local/foreign-endpoint.ts';

export function initCommand(name: string): Command {
  return new Command(name)
    .description('Writes a small CDK app or a Terraform module that deploys Berth. It overwrites none of your files.')
    .argument('<dir>', 'folder of the app or the module')
    .option(
      '--from <source>',
      'path or git URL from which the app installs Berth (default: the source of this installation)',
    )
    .option('--notify <address>', 'email address, or ARN of an SNS topic, that is notified of alarms')
    .option('--agents', 'add the scheduler, and machines that scale with the workload')
    .option(
      '--eks <cluster>',
      'deploy only the node scaler, for this existing EKS cluster; needs --nodegroup, --nodepool or both',
    )
    .option('--nodegroup <name>', 'managed node group of that cluster, for which berth.yaml gets a schedule')
    .option(
      '--nodepool <name>',
      "NodePool of Karpenter, which gets a schedule too; --nodegroup is then the group of Karpenter's controller",
    )
    .option('--cluster-autoscaler', 'share that node group with Cluster Autoscaler, which then sizes it by day')
    .option('--terraform', 'with --eks, write a Terraform module and a CloudFormation template, or upgrade them')
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? EXIT.done : EXIT.badInput));
}

/** `berth init DIR`. Answers the exit status. */
export function init(argv: readonly string[]): ExitStatus {
  const command = initCommand('berth init');
  rejectRepeats(command);
  const [directory = ''] = command.parse(argv, { from: 'user' }).args;
  try {
    console.log(
      printable(
        initApp({
          directory,
          packageRoot: PACKAGE_ROOT,
          isLocalTerminal: Boolean(process.env[ENGINE_ENV]),
          ...command.opts<Omit<InitOptions, 'directory' | 'packageRoot'>>(),
        }),
      ),
    );
    return EXIT.done;
  } catch (error) {
    if (!(error instanceof InitError)) throw error;
    console.error(printable(`berth: ${error.message}`));
    return EXIT.badInput;
  }
}
