import { type Command, Option } from 'commander';
import { INSTALLED_MANIFESTS, KARPENTER_MANIFEST, manifestText } from '../../installation/manifests.ts';
import { type Cli, type CommonOptions, commandOf } from '../frame/context.ts';

const EXAMPLES = ['office-hours', 'production', 'nodepool', 'pool', 'rbac-hook-service'];

/** `berth scaler manifests`. */
export function manifestsCommand(cli: Cli): Command {
  return commandOf(
    'manifests',
    'print the manifests that a Kubernetes cluster needs, for kubectl apply -f -; agent groups do not need them',
  )
    .addOption(new Option('--example <name>', 'print this example instead').choices(EXAMPLES))
    .addOption(new Option('--karpenter', "add the permissions for Karpenter's NodePools").conflicts('example'))
    .action((options: CommonOptions & { readonly example?: string; readonly karpenter?: true }) =>
      cli.runOffline(options, async ({ print }) => {
        const installed = [...INSTALLED_MANIFESTS, ...(options.karpenter ? [KARPENTER_MANIFEST] : [])];
        const names = options.example === undefined ? installed : [`examples/${options.example}`];
        const text = manifestText(...names).trimEnd();
        const items = options.json && (await import('../../installation/manifest-objects.ts')).objectsIn(text);
        print({ apiVersion: 'v1', kind: 'List', items }, () => text);
        return undefined;
      }),
    );
}
