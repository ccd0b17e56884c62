import { existsSync, lstatSync, mkdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { shellWord } from '../../lib/text.ts';
import { appFiles } from './app-files.ts';
import { type EksOptions, type EksTarget, eksFiles, eksPreparation, eksSteps, eksTargetOf } from './eks-files.ts';
import { InitError, unwritable } from './init-error.ts';
import { checkAddress, notifyAdvice } from './shared-parts.ts';
import { type BerthSource, sourceNamed, sourceOfInstalled } from './source.ts';
import { writeModule } from './terraform-module.ts';
import { moduleSteps } from './terraform-steps.ts';

export { InitError };

const UNPINNED = 'That URL names no commit, so npm can get another version. Add #COMMIT to it in package.json.';
const LOCAL_TERMINAL =
  'This terminal has the variables of berth up, which replace your AWS credentials. Open a new one for these steps.';
const PLAIN_STEP = '  npm run berth -- status --prefix Berth';
const AGENTS_STEP =
  '  npm run berth -- apply -f compose.yaml --pool prod --prefix Berth   # with your own Compose file';

export interface InitOptions extends EksOptions {
  /** Folder of the new app. It is made if it does not exist, and may hold other files. */
  readonly directory: string;
  /** Folder of the running Berth's package.json. */
  readonly packageRoot: string;
  /** A checkout, a file of `npm pack` or a git URL. Default: the source from which the running Berth was installed. */
  readonly from?: string | undefined;
  /** Adds the scheduler, a VPC and a `BerthAgents`. Default: false. */
  readonly agents?: boolean | undefined;
  /** Writes a Terraform module for `eks` instead of an app, or upgrades it. Default: false. */
  readonly terraform?: boolean | undefined;
  /** An email address or the ARN of an SNS topic, which the alarms notify. Default: nobody. */
  readonly notify?: string | undefined;
  /** True if the environment points to a local engine, so that the CDK would not reach AWS. */
  readonly isLocalTerminal?: boolean | undefined;
}

/**
 * Writes a small CDK app with one `BerthControlPlane`, or a Terraform module, and returns the text that says how to go on.
 *
 * @throws InitError if a file of the user's would be overwritten, the folder cannot be written, or the source cannot be
 * used. No file is written then
 */
export function initApp(options: InitOptions): string {
  const { directory, agents, eks, nodegroup, nodepool, terraform, notify } = options;
  if (directory === '') throw new InitError('the folder name is empty: specify a folder, or . for the current one');
  checkAddress(notify);
  if (terraform) return initModule(options);
  const isForEks = (eks ?? nodegroup ?? nodepool ?? options.clusterAutoscaler) !== undefined;
  if (isForEks && agents) throw new InitError('--agents and --eks write different apps: specify only one of them');
  return initCdkApp(options, isForEks ? eksTargetOf(options) : undefined);
}

function initModule(options: InitOptions): string {
  const { directory, packageRoot, from, agents, notify, isLocalTerminal } = options;
  if (agents) throw new InitError('the Terraform module has only the node scaler: leave out --agents or --terraform');
  if (from !== undefined) throw new InitError('the Terraform module holds the code of this Berth: leave out --from');
  const target = eksTargetOf(options);
  const steps = moduleSteps(directory, writeModule(directory, packageRoot, target), target, notify);
  return [...steps, ...(isLocalTerminal ? [LOCAL_TERMINAL] : [])].join('\n');
}

function initCdkApp(options: InitOptions, target: EksTarget | undefined): string {
  const { directory, packageRoot, from, agents, notify, isLocalTerminal } = options;
  const source = from === undefined ? sourceOfInstalled(packageRoot) : sourceNamed(from, process.cwd());
  const berth = dependencyOn(source, realPathOf(resolve(directory)));
  const files = { ...appFiles(packageRoot, berth, agents, notify), ...(target && eksFiles(target, notify)) };
  writeNew(directory, files);
  return [
    `Wrote a CDK app into ${directory}: ${Object.keys(files).join(', ')}.`,
    `It installs Berth from ${berth}. The settings are in app.ts.`,
    ...('git' in source && !source.git.includes('#') ? [UNPINNED] : []),
    notifyAdvice(notify, { file: 'app.ts', command: 'cdk deploy' }),
    ...(isLocalTerminal ? [LOCAL_TERMINAL] : []),
    '',
    ...(target ? eksPreparation(target) : []),
    `  cd ${shellWord(directory.replace(/^-/, './-'))}`,
    '  npm install',
    '  npm run cdk -- synth --quiet   # needs no account',
    '  npm run cdk -- bootstrap       # once for each account and region',
    '  npm run cdk -- deploy',
    ...(target ? eksSteps(target) : [agents ? AGENTS_STEP : PLAIN_STEP]),
  ].join('\n');
}

/** A path is relative, so that the app and a packed file can be checked in together. */
function dependencyOn(source: BerthSource, folder: string): string {
  return 'git' in source ? source.git : `file:${relative(folder, source.path).split(sep).join('/')}`;
}

/** The path without links, as npm will see it. Its last parts need not exist. */
function realPathOf(path: string): string {
  return existsSync(path) ? realpathSync(path) : join(realPathOf(dirname(path)), basename(path));
}

function writeNew(directory: string, files: Readonly<Record<string, string>>): void {
  const written: string[] = [];
  try {
    mkdirSync(directory, { recursive: true });
    const taken = Object.keys(files).filter((name) => lstatSync(join(directory, name), { throwIfNoEntry: false }));
    if (taken.length > 0) {
      throw new InitError(
        `${directory} already has ${taken.join(', ')}, and nothing is overwritten: specify a new folder. An ` +
          "existing app needs only BerthControlPlane from 'berth/cdk'",
      );
    }
    for (const [name, text] of Object.entries(files)) {
      writeFileSync(join(directory, name), text, { flag: 'wx' });
      written.push(name);
    }
  } catch (cause) {
    for (const name of written) rmSync(join(directory, name));
    throw unwritable(directory, cause);
  }
}
