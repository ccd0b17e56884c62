import { Writable } from 'node:stream';
import { formatDifferences, fullDiff, type TemplateDiff } from '@aws-cdk/cloudformation-diff';
import { DEPLOYMENT_FILE } from '../deployment-file.ts';
import { upgradeWarnings } from './format-1.ts';
import { type Loss, lossesIn } from './losses.ts';
import { jobsLeftOut, type LostSetting, lostSettings } from './lost-settings.ts';
import { reasonToKeep } from './reasons.ts';
import { settingsOf, stateStackName, type Template, type Templates } from './template.ts';

export interface Comparison {
  readonly text: string;
  /** True if something that exists would be removed or replaced, or would lose a property. */
  readonly loses: boolean;
}

/**
 * Compares the templates of the deployed stacks with those of the next deployment.
 *
 * @param file name of the file with the settings
 */
export function compare(before: Templates, after: Templates, file: string): Comparison {
  const changes: string[] = [];
  const chosen = file === DEPLOYMENT_FILE ? '' : ` -c settings=${file}`;
  const warnings = prefixWarnings(before, after, file);
  let isUpgrade = false;
  for (const [stack, next] of after) {
    const old = before.get(stack);
    if (old === undefined) {
      changes.push(`${stack} is new: ${Object.keys(next.Resources).length} resources.`);
      continue;
    }
    const diff = fullDiff(comparable(old), comparable(next));
    const settings = lostSettings(settingsOf(old), settingsOf(next));
    const upgrade = upgradeWarnings(stack, settingsOf(old).prefix, old.Resources, next.Resources);
    isUpgrade ||= upgrade.length > 0;
    const losses = lossesIn(diff).filter((loss) => !upgrade.some((one) => one.explains(loss)));
    warnings.push(...upgrade.map(({ text }) => text), ...lossWarnings(losses, settings, { stack, file }));
    changes.push(diff.isEmpty ? `${stack} does not change.` : `${stack} changes:\n\n${listed(diff)}`);
    if (diff.permissionsBroadened) changes.push(`${stack} has new permissions: see the lines with + under IAM above.`);
  }
  const verdict =
    warnings.length > 0
      ? `Something that exists would be lost. If you want that, deploy it: npx cdk deploy --all${chosen}`
      : 'Nothing that exists is removed or replaced.';
  const parts = [
    ...changes,
    ...warnings,
    ...jobHints(before, after, chosen),
    ...protectionHints(before, after, file),
    isUpgrade
      ? 'This is an upgrade from a release with data format 1. To deploy it, follow the steps in docs/reference/early-releases.md.'
      : verdict,
  ];
  return { text: parts.join('\n\n'), loses: warnings.length > 0 };
}

/**
 * The template without what says nothing about the deployed resources: the settings, which are compared by themselves,
 * and the paths of constructs, which only the CDK command line adds.
 */
function comparable({ Metadata: _settings, ...template }: Template): Record<string, unknown> {
  const resources = Object.entries(template.Resources).map(([id, { Metadata: _paths, ...resource }]) => [id, resource]);
  return { ...template, Resources: Object.fromEntries(resources) };
}

/**
 * The changes as `cdk diff` prints them, with each statement that is added to a policy or removed. The body of a dashboard
 * is left out, since it is one long line of JSON.
 */
function listed(diff: TemplateDiff): string {
  const written: string[] = [];
  const dashboards = Object.entries(diff.resources.changes).filter(
    ([, { isUpdate, newValue }]) => isUpdate && newValue?.Type === 'AWS::CloudWatch::Dashboard',
  );
  for (const [id] of dashboards) {
    diff.resources.remove(id);
    written.push(`The dashboard ${id} shows different graphs or alarms.\n\n`);
  }
  const stream = new Writable({
    write(chunk, _encoding, done) {
      written.push(String(chunk));
      done();
    },
  });
  formatDifferences(stream, diff);
  return written.join('').trimEnd();
}

/** The losses in one stack, each under the setting that explains it. */
function lossWarnings(
  losses: readonly Loss[],
  settings: readonly LostSetting[],
  { stack, file }: { readonly stack: string; readonly file: string },
): string[] {
  const warnings: string[] = [];
  let left = losses;
  for (const setting of settings) {
    const made = left.filter((loss) => setting.explains(loss));
    left = left.filter((loss) => !made.includes(loss));
    const first = `${stack} was deployed with a setting that ${file} no longer has. To keep the resources that it created, add this line:`;
    warnings.push([first, `    ${setting.line}`, ...lossLines(made)].join('\n'));
  }
  const replaced = left.filter(({ kind }) => kind === 'replaced');
  if (replaced.length > 0) {
    const first =
      `${stack} replaces resources. A replacement starts empty, and cannot be created while the name is taken. Undo ` +
      'the change, or save the content first:';
    warnings.push([first, ...lossLines(replaced)].join('\n'));
  }
  const others = left.filter(({ kind }) => kind !== 'replaced');
  if (others.length > 0) {
    const first = `${stack} loses resources or properties, and no setting explains why. Before you deploy, find the code change that removes them:`;
    warnings.push([first, ...lossLines(others)].join('\n'));
  }
  return warnings;
}

/** A line for each resource. */
function lossLines(losses: readonly Loss[]): string[] {
  return [...new Set(losses.map(({ name }) => name))].map((name) => {
    const own = losses.filter((loss) => loss.name === name) as [Loss, ...Loss[]];
    const [{ kind, type, what }] = own;
    if (kind === 'reduced') return `  - ${type} ${name} loses ${own.map((loss) => loss.what).join(', ')}`;
    const reason = reasonToKeep(type);
    return `  - ${type} ${name} ${what}${reason === undefined ? '' : `; ${reason}`}`;
  });
}

/** Warns of Berths under another prefix: their nodes, tasks and plans would not be found any more. */
function prefixWarnings(before: Templates, after: Templates, file: string): string[] {
  const left = [...before].filter(([stack]) => !after.has(stack));
  const prefixes = new Set(left.map(([, template]) => settingsOf(template).prefix));
  return [...prefixes].map(
    (prefix) =>
      `${stateStackName(prefix)} is deployed under the prefix ${prefix}. This cdk deploy creates a second, empty ` +
      `Berth, without its nodes, tasks and plans. To change the deployed one, write this line into ${file}:\n    ` +
      `"prefix": "${prefix}"`,
  );
}

/** What a deployment that leaves jobs out needs now, and when they come back. */
function jobHints(before: Templates, after: Templates, chosen: string): string[] {
  return [...after].flatMap(([stack, template]) => {
    const [old, next] = [before.get(stack), settingsOf(template)];
    if (old === undefined || stack !== stateStackName(next.prefix)) return [];
    const was = settingsOf(old);
    const gone = jobsLeftOut(was, next);
    const first = (stream: string, reader: string): string =>
      `${stack} cannot remove the ${stream} stream while the ${reader} reads it. Deploy the functions first: npx cdk ` +
      `deploy --exclusively ${next.prefix}Functions${chosen}`;
    const ofScheduler = was.scheduler && !next.scheduler ? [first('node', 'scheduler')] : [];
    if (gone.length === 0) return ofScheduler;
    const back =
      `The state of ${gone.join(', ')} stays in the account under its names. Before you add a job again, delete its ` +
      `state, or import it: npx cdk import ${stack}${chosen}`;
    const losesTasks = gone.includes('plan-applier') && gone.includes('task-reaper');
    return [...(losesTasks ? [first('task', 'task reaper')] : ofScheduler), back];
  });
}

/** The protection must be off while the tables are created, and on afterwards. */
function protectionHints(before: Templates, after: Templates, file: string): string[] {
  return [...after].flatMap(([stack, template]) => {
    const { prefix, deletionProtection = false, removalPolicy } = settingsOf(template);
    if (removalPolicy === 'destroy') return [];
    if (stack !== stateStackName(prefix) || before.has(stack) === deletionProtection) return [];
    return deletionProtection
      ? `Leave "deletionProtection" out of ${file} for this first cdk deploy. If it failed, the protected tables and their ` +
          'stack would stay, and the next try would find the names taken.'
      : `The tables are deployed but not protected: one wrong command can delete them. Write this line into ${file}:\n` +
          '    "deletionProtection": true';
  });
}
