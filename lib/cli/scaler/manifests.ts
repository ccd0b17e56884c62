import { type Command, Option } from 'commander';
import { INSTALLED_MANIFESTS, manifestText } from '../../installation/manifests.ts';
import { type Cli, type CommonOptions, commandOf } from '../frame/context.ts';

const EXAMPLES = ['office-hours', 'pool', 'rbac-hook-service'];

/** `berth scaler manifests`. */
export function manifestsCommand(cli: Cli): Command {
  return commandOf(
    'manifests',
    'print the manifests that a Kubernetes cluster needs, for kubectl apply -f -; agent groups do not need them',
  )
    .addOption(new Option('--example <name>', 'print this example instead').choices(EXAMPLES))
    .action((options: CommonOptions & { readonly example?: string }) =>
      cli.runOffline(options, async ({ print }) => {
        const names = options.example === undefined ? INSTALLED_MANIFESTS : [`examples/${options.example}`];
        const text = manifestText(...names).trimEnd();
        const items = options.json && (await import('../../installation/manifest-objects.ts')).objectsIn(text);
        print({ apiVersion: 'v1', kind: 'List', items }, () => text);
        return undefined;
      }),
    );
}
