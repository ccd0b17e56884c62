import type { Command } from 'commander';
import { startSweep } from '../../client/retention/services.ts';
import type { MigrateOptions, MigrationReport } from '../../migration/migrate.ts';
import { QUEUE_ENV } from '../../store/tables.ts';
import { type Cli, type CommandRun, type CommonOptions, commandOf, type OfflineRun } from '../frame/context.ts';
import { clientEnvironment } from '../frame/environment.ts';
import { BadInputError, EXIT, type ExitStatus, type Io } from '../frame/io.ts';
import { countedNoun } from '../frame/table.ts';
import type { Installation } from '../frame/tools.ts';
import { isFine, reportText } from '../pool/audit-command.ts';

interface Options extends CommonOptions {
  readonly dryRun?: true;
  readonly data?: string;
}

type Common = Pick<MigrateOptions, 'dryRun' | 'onProgress'>;

/** `berth migrate`. */
export function migrateCommand(cli: Cli, installation: Installation | undefined): Command {
  return commandOf('migrate', 'migrate the tables to the current format; safe to interrupt and to run again')
    .option('--dry-run', 'count what would change, without writing anything')
    .option('--data <dir>', 'migrate this data directory of the local engine instead of a deployment')
    .action(({ dryRun, data, ...options }: Options) => {
      const common = (io: Io): Common => ({
        dryRun,
        onProgress: options.json ? undefined : progressLines((line) => io.err(`${line}\n`)),
      });
      if (data === undefined) {
        return cli.run(options, async (run) => told(run, await ofDeployment(run, options, common(run.io)), true));
      }
      return cli.runOffline(options, async (run) => {
        if (options.prefix !== undefined)
          throw new BadInputError('--data and --prefix select different deployments: use only one of them');
        if (!installation?.migrateDirectory) throw new BadInputError('--data needs the installed berth command');
        return told(run, await installation.migrateDirectory(data, common(run.io)), false);
      });
    });
}

async function ofDeployment(
  { connection, env }: CommandRun,
  { prefix }: CommonOptions,
  common: Common,
): Promise<MigrationReport> {
  const { checkPaused, migrate } = await import('../../migration/migrate.ts');
  let sweepUrl: string | undefined;
  return migrate(connection, {
    ...common,
    async beforeChanges() {
      await checkPaused(connection);
      // Format 1 had no choice of jobs, so the queue exists. A missing name must stop the run before it begins.
      sweepUrl = (await clientEnvironment(env, prefix, ['sweep'], { observe: () => undefined }))[QUEUE_ENV.sweep];
    },
    sweep: () => startSweep({ ...connection, queueUrl: () => sweepUrl ?? '' }, { reason: 'request' }),
  });
}

/** Items between two lines of progress. */
const LINE_EVERY = 5_000;

/** Progress as lines, because a migration often runs where only a log is read. */
export function progressLines(show: (line: string) => void): Common['onProgress'] {
  const shown = new Map<string, number>();
  return (what, done, of) => {
    const step = of === undefined ? LINE_EVERY : Math.min(LINE_EVERY, Math.max(100, of / 10));
    if (done - (shown.get(what) ?? 0) < step) return;
    shown.set(what, done);
    show(`${done}${of === undefined ? '' : ` of ${of}`} ${what}`);
  };
}

function told({ print }: OfflineRun, report: MigrationReport, isDeployment: boolean): ExitStatus {
  print(report, () => textOf(report, isDeployment));
  return report.audits.every(isFine) ? EXIT.done : EXIT.no;
}

function textOf({ from, to, dryRun, items, notes, audits }: MigrationReport, isDeployment: boolean): string {
  const counts = [
    countedNoun(items.tasks, 'task'),
    countedNoun(items.accounts, 'account'),
    countedNoun(items.services, 'service'),
    countedNoun(items.windows, 'rejection window'),
    countedNoun(items.sweeps, 'sweep'),
  ].join(', ');
  const lines = [
    from === to
      ? `the tables have format ${to}: there is nothing to migrate`
      : `${dryRun ? 'would migrate' : 'migrated'} from format ${from} to ${to}: ${counts}`,
    ...notes,
    ...audits.map((one) => `audit of ${one.pool}: ${isFine(one) ? 'clean' : reportText(one, false)}`),
  ];
  if (from !== to && !dryRun && isDeployment) {
    lines.push(
      'to resume, remove "upgrading" from berth.json and run npx cdk deploy --all; a sweep is already queued',
      'then wait until the index by-service is ACTIVE before you start workers (docs/reference/early-releases.md)',
    );
  }
  return lines.join('\n');
}
