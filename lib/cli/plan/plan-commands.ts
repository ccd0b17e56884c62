import { Command } from 'commander';
import type { PlanCheck, PlanInput, PlanRecord, PlanResult } from '../../client/index.ts';
import { PlanIdReusedError, PlanTimeoutError } from '../../client/index.ts';
import { Submitter } from '../../client/worker/submit.ts';
import { FILE_KINDS } from '../../input/limits.ts';
import { checkPlan } from '../../plan-applier/check-plan.ts';
import { InvalidInputError, type Problem } from '../../schema.ts';
import { type Cli, type CommandRun, type CommonOptions, commandOf } from '../frame/context.ts';
import { readDocuments } from '../frame/input.ts';
import { BadInputError, EXIT, type ExitStatus, type Io, NotThereError, showProgress } from '../frame/io.ts';
import { type FileOptions, fileOption, filesOf, secondsOption } from '../frame/options.ts';
import { fields, table } from '../frame/table.ts';
import { decidedBefore } from './decided-before.ts';
import { abandonCommand, resumeCommand } from './open-plan-commands.ts';
import { openPlanText } from './open-plan-text.ts';

/** `berth plan`. */
export function planCommands(cli: Cli): Command {
  return new Command('plan')
    .description('submit plans, check them, and show their results')
    .addCommand(submitCommand(cli))
    .addCommand(checkCommand(cli))
    .addCommand(showCommand(cli))
    .addCommand(resumeCommand(cli))
    .addCommand(abandonCommand(cli));
}

function aboutPlans(usage: string, description: string): Command {
  return commandOf(usage, description)
    .argument('[file...]', 'plans as JSON or YAML: one plan, a list, or several documents; - for standard input')
    .addOption(fileOption('the same as the argument'));
}

interface SubmitOptions extends CommonOptions, FileOptions {
  readonly wait: boolean;
  readonly timeout: number;
}

function submitCommand(cli: Cli): Command {
  return aboutPlans('submit', 'send plans to the queue, in order, and wait for their results')
    .option('--no-wait', 'do not wait for results')
    .option(
      '--timeout <duration>',
      'how long to wait for all results, such as 60 or 5m; plans that set no expiry also expire after this time',
      secondsOption,
      60,
    )
    .action((files: string[], { wait, timeout, ...options }: SubmitOptions) =>
      cli.run(options, async (run) => {
        const plans = await readPlans(filesOf(files, options), run.io);
        return wait ? submitAll(run, plans, timeout) : pushAll(run, plans);
      }),
    );
}

/** A command that fails must not look as if it had done nothing. */
function tellSent(io: Io, ids: readonly string[]): void {
  if (ids.length === 0) return;
  io.err(
    `sent before the error: ${ids.join(', ')}; these plans may take effect: see berth plan show, or submit them again unchanged\n`,
  );
}

async function pushAll({ berth, print, io }: CommandRun, plans: readonly PlanInput[]): Promise<ExitStatus> {
  const progress = await showProgress(io, 'plans sent');
  const ids: string[] = [];
  try {
    for (const plan of plans) {
      await berth.push(plan);
      progress.at(ids.push(plan.planId), plans.length);
    }
  } finally {
    progress.end();
    if (ids.length < plans.length) tellSent(io, ids);
  }
  print(ids, () => ids.join('\n'));
  return EXIT.done;
}

async function submitAll(
  { connection, print, io }: CommandRun,
  plans: readonly PlanInput[],
  seconds: number,
): Promise<ExitStatus> {
  const decided = await decidedBefore(connection, plans, seconds);
  const submitter = new Submitter(connection);
  const sent = new Set<string>();
  const progress = await showProgress(io, 'results');
  let done = 0;
  const outcomes = await Promise.allSettled(
    plans.map(async (plan) => {
      const result = await submitter.submit(plan, { timeoutMs: seconds * 1000 }, () => sent.add(plan.planId));
      progress.at(++done, plans.length);
      return result;
    }),
  );
  progress.end();
  const results = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
  const errors: unknown[] = outcomes.flatMap((outcome) => (outcome.status === 'rejected' ? [outcome.reason] : []));
  const isOther = (error: unknown): boolean =>
    !(error instanceof PlanTimeoutError || error instanceof PlanIdReusedError);
  const other = errors.find(isOther);
  if (!other || results.length > 0) print(results, () => resultsText(results, plans));
  for (const { planId, appliedAt } of results.filter((result) => decided.has(result.planId))) {
    io.err(`${planId} was already decided at ${appliedAt}, and that result is shown; to try again, give it a new id\n`);
  }
  for (const error of errors) if (error instanceof PlanIdReusedError) io.err(`berth: ${error.message}\n`);
  const missing = errors.flatMap((error) => (error instanceof PlanTimeoutError ? [error.planId] : []));
  if (missing.length > 0) {
    io.err(
      `no result within ${seconds} s for ${missing.join(', ')}; these plans may still take effect, or expire: see berth plan show, or submit them again unchanged\n`,
    );
  }
  const failed = plans.filter((_, at) => outcomes[at]?.status === 'rejected' && isOther(outcomes[at].reason));
  tellSent(
    io,
    failed.map(({ planId }) => planId).filter((id) => sent.has(id)),
  );
  if (other) throw other;
  if (errors.length > 0) return EXIT.failed;
  return results.every(({ status }) => status === 'applied') ? EXIT.done : EXIT.no;
}

function checkCommand(cli: Cli): Command {
  return aboutPlans('check', 'show what the result of each plan would be now, without changing anything').action(
    (files: string[], options: CommonOptions & FileOptions) =>
      cli.run(options, async ({ berth, print, io }) => {
        const plans = await readPlans(filesOf(files, options), io);
        const progress = await showProgress(io, 'plans checked');
        const checks: PlanCheck[] = [];
        try {
          for (const plan of plans) {
            checks.push(await berth.check(plan));
            progress.at(checks.length, plans.length);
          }
        } finally {
          progress.end();
        }
        const notes = checks
          .filter(({ stored }) => stored)
          .map(
            ({ result, differs }) =>
              `${result.planId} was already decided${differs ? ', with different content. That result is shown; this plan would have no effect: give it a new id' : ''}`,
          );
        if (checks.filter(({ stored }) => !stored).length > 1) {
          notes.push(
            'each plan was checked separately: if you submit them together, an earlier plan may use resources that a later one needs',
          );
        }
        print(checks, () =>
          [
            resultsText(
              checks.map(({ result }) => result),
              plans,
            ),
            'this is a preview: nothing was sent',
            ...notes,
          ].join('\n'),
        );
        return checks.every(({ result, differs }) => result.status === 'applied' && !differs) ? EXIT.done : EXIT.no;
      }),
  );
}

function showCommand(cli: Cli): Command {
  return commandOf('show', 'show the result of a plan, or its progress')
    .addHelpText(
      'after',
      '\nThis command exits with 0 even if the plan was rejected; plan submit exits with 3 in that case.',
    )
    .argument('<id>')
    .action((id: string, options: CommonOptions) =>
      cli.run(options, async ({ berth, print }) => {
        const record = await berth.planRecord(id);
        if (!record) {
          throw new NotThereError(
            `nothing is stored for plan ${id}: it is still in the queue, was never sent, was decided more than 16 days ago, or could not be decided: see berth dead-letters list and berth quarantine list`,
          );
        }
        print(record, () => recordText(record));
        return undefined;
      }),
    );
}

/** Reads the plans of all files, and checks all of them before the first is sent. */
function readPlans(files: readonly string[], io: Io): Promise<PlanInput[]> {
  const seen = new Map<string, string>();
  return readDocuments(files, io, FILE_KINDS.plans, ({ where, value }) => {
    const checked = checkPlan(value);
    if ('problems' in checked) throw new InvalidInputError('the plan', checked.problems);
    const { planId } = checked.plan;
    const earlier = seen.get(planId);
    if (earlier !== undefined) {
      throw new BadInputError(`${where}: planId ${planId} is already used at ${earlier}; give every plan its own id`);
    }
    seen.set(planId, where);
    return (checked.mended ?? value) as PlanInput;
  });
}

/** Why an expired plan has expired, as far as the plan that was sent shows it. */
function expiryOf({ status, appliedAt }: PlanResult, plan: PlanInput | undefined): Problem[] {
  if (status !== 'expired' || plan === undefined) return [];
  const { notAfter, validForSeconds } = plan;
  if (notAfter && !(Date.parse(notAfter) >= Date.parse(appliedAt))) {
    return [{ path: 'notAfter', message: `${notAfter} had passed at ${appliedAt}: set a later time, or none` }];
  }
  const limit = validForSeconds ? `${validForSeconds} s` : '--timeout';
  return [{ path: 'validForSeconds', message: `the plan waited in the queue for longer than ${limit}` }];
}

function resultsText(results: readonly PlanResult[], plans: readonly PlanInput[] = []): string {
  const sent = new Map(plans.map((plan) => [plan.planId, plan]));
  const rejections = results.flatMap(({ planId, rejectedNodes }) =>
    rejectedNodes.map(({ nodeId, code, message }) => [planId, nodeId, code, message]),
  );
  const problems = results.flatMap((result) =>
    (result.problems.length > 0 ? result.problems : expiryOf(result, sent.get(result.planId))).map(
      ({ path, message }) => [result.planId, path, message],
    ),
  );
  const ineligible = results.flatMap(({ planId, ineligibleNodes }) => ineligibleNodes.map((node) => [planId, node]));
  const parts = [
    table(
      ['plan', 'status', 'index', 'placed', 'stopped', 'preempted', 'rejected by'],
      results.map(({ planId, status, index, committed, rejectedNodes }) => [
        planId,
        status,
        index,
        committed.placements,
        committed.stops,
        committed.preemptions,
        rejectedNodes.length,
      ]),
      'no results',
    ),
  ];
  if (rejections.length > 0) parts.push(table(['plan', 'rejected by', 'code', 'why'], rejections, ''));
  if (ineligible.length > 0) parts.push(table(['plan', 'made ineligible'], ineligible, ''));
  if (problems.length > 0) parts.push(table(['plan', 'at', 'problem'], problems, ''));
  return parts.join('\n\n');
}

function recordText(record: PlanRecord): string {
  if (record.kind === 'open') return openPlanText(record.pool, record.open);
  const { result } = record;
  return [
    resultsText([result]),
    fields([
      ['pool', result.pool],
      ['evaluation', result.evalId],
      ['plan again from index', result.refreshIndex || undefined],
      ['already gone', result.alreadyGone.join(', ') || undefined],
      ['received', result.receivedAt],
      ['decided', result.appliedAt],
    ]),
  ].join('\n\n');
}
