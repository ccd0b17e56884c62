import { Command, InvalidArgumentError, Option } from 'commander';
import type { Pool, PoolChange, PoolSettings } from '../../client/index.ts';
import { InvalidInputError, PoolNotFoundError } from '../../client/index.ts';
import { type GivenSettings, NEVER } from '../../model/pool.ts';
import { tokensAt } from '../../model/rejection-window.ts';
import { HEARTBEAT_DEFAULTS } from '../../settings/reporter.ts';
import { type Cli, type CommonOptions, commandOf } from '../frame/context.ts';
import { BadInputError, NotThereError } from '../frame/io.ts';
import { repeatable, secondsOption, wholeNumberOption } from '../frame/options.ts';
import { type Cell, countedNoun, fields, table } from '../frame/table.ts';
import { openPlanLine } from '../plan/open-plan-text.ts';
import { nodeGroupHint } from '../scaler/why-group.ts';
import { removeCommand } from './pool-remove-command.ts';

/** `berth pool`. */
export function poolCommands(cli: Cli): Command {
  return new Command('pool')
    .description('manage pools, which are sets of nodes that share one queue of plans')
    .addCommand(listCommand(cli))
    .addCommand(showCommand(cli))
    .addCommand(setCommand(cli))
    .addCommand(removeCommand(cli));
}

function listCommand(cli: Cli): Command {
  return commandOf('list', 'list all pools').action((options: CommonOptions) =>
    cli.run(options, async (run) => {
      const { berth, print } = run;
      const [pools, hint] = await Promise.all([berth.pools(), options.json ? undefined : nodeGroupHint(run)]);
      const opened = pools.flatMap(({ pool, open }) =>
        open ? `pool ${pool} has the open plan ${openPlanLine(open)}` : [],
      );
      print(pools, () =>
        [
          table(
            ['pool', 'index', 'shards', 'ineligible after', 'ineligible for', 'stopped tasks'],
            pools.map(({ pool, index, shards, settings }) => [
              pool,
              index,
              shards,
              trackerText(settings),
              ineligibleText(settings),
              stopText(settings),
            ]),
            'there are no pools; create one with: berth pool set NAME --create',
          ),
          ...opened,
          ...(hint ? [hint] : []),
        ].join('\n'),
      );
      return undefined;
    }),
  );
}

function showCommand(cli: Cli): Command {
  return commandOf('show', 'show the settings of a pool, and the number of its nodes in each state')
    .argument('[pool]')
    .action((name: string, options: CommonOptions) =>
      cli.run(options, async ({ berth, connection, print }) => {
        const { nodes, readAt: _when, readUnits: _units, wakeUps: _wakeUps, ...pool } = await berth.snapshot(name);
        const count = {
          schedulable: nodes.filter(({ schedulable }) => schedulable).length,
          ineligible: nodes.filter(({ eligibility }) => eligibility === 'ineligible').length,
          draining: nodes.filter(({ drain }) => drain).length,
          notReady: nodes.filter(({ status }) => status !== 'ready').length,
        };
        const marksLeft = tokensAt(pool.marks, connection.clock(), pool.settings.tracker);
        print({ ...pool, marksLeft, nodes: { all: nodes.length, ...count } }, () =>
          fields([
            ...poolPairs(pool),
            ['can make ineligible now', `${marksLeft.toFixed(1)} nodes`],
            ['nodes', nodes.length],
            ['  schedulable', count.schedulable],
            ['  ineligible', count.ineligible],
            ['  draining', count.draining],
            ['  not ready', count.notReady],
          ]),
        );
        return undefined;
      }),
    );
}

interface SetOptions extends CommonOptions {
  readonly create?: true;
  readonly shards?: number;
  readonly stopRelease?: OrDefault<'plan' | 'terminal'>;
  readonly ineligibleFor?: OrDefault<number | typeof NEVER>;
  readonly tracker?: boolean;
  readonly threshold?: OrDefault<number>;
  readonly window?: OrDefault<number>;
  readonly marksPerHour?: OrDefault<number>;
  readonly markBurst?: OrDefault<number>;
  readonly countAgentRejections?: boolean;
  readonly countRaces?: boolean;
  readonly agents?: OrDefault<'trusted' | 'verified'>;
  readonly agentRoles?: OrDefault<string[]>;
  readonly heartbeat?: OrDefault<number>;
  readonly downAfter?: OrDefault<number>;
  readonly orphanAfter?: OrDefault<number>;
  readonly maxLost?: OrDefault<number>;
}

function setCommand(cli: Cli): Command {
  return commandOf(
    'set',
    'create a pool, or change the settings that you specify; changes take effect with the next batch of plans',
  )
    .argument('[pool]')
    .option('--create', 'create the pool if it does not exist')
    .option(
      '--shards <n>',
      "number of partitions for the pool's nodes, 1 to 64 (default 8); only with --create, and cannot be changed later",
      wholeNumberOption,
    )
    .addOption(
      new Option(
        '--stop-release <when>',
        'when a stopped task releases its resources: when the plan is committed, or when the task has ended',
      )
        .choices(['plan', 'terminal', 'default'])
        .argParser(orDefault((value) => choice(value, ['plan', 'terminal']))),
    )
    .option(
      '--ineligible-for <duration>',
      'how long a node stays ineligible after too many rejections (a new pool gets 1h); with never or default, until an operator changes it',
      orDefault((value) => (value === NEVER ? NEVER : secondsOption(value))),
    )
    .addOption(
      new Option('--tracker <on|off>', 'make a node ineligible if too many plans for it are rejected')
        .choices(['on', 'off'])
        .argParser((value) => choice(value, ['on', 'off']) === 'on'),
    )
    .option(
      '--threshold <n>',
      'rejections in the window that make a node ineligible (default 100)',
      orDefault(wholeNumberOption),
    )
    .option('--window <duration>', 'how long a rejection counts (default 300)', orDefault(secondsOption))
    .option(
      '--marks-per-hour <n>',
      'number of nodes that can be made ineligible per hour (default 10)',
      orDefault(number),
    )
    .option(
      '--mark-burst <n>',
      'number of nodes that can be made ineligible at once (default 10)',
      orDefault(wholeNumberOption),
    )
    .option(
      '--agents <trusted|verified>',
      "verified: only a node's own sender can report on it (default trusted)",
      orDefault((value) => choice(value, ['trusted', 'verified'])),
    )
    .addOption(
      repeatable(
        new Option(
          '--agent-roles <ids>',
          'comma-separated ids of the roles whose sessions may register their own node',
        ),
        roles,
      ),
    )
    .option(
      '--heartbeat <duration>',
      'time without a heartbeat after which a node is disconnected (default: never)',
      orDefault(secondsOption),
    )
    .option('--down-after <duration>', 'time from disconnected to down (default 300)', orDefault(secondsOption))
    .option(
      '--orphan-after <duration>',
      'time from down until its tasks are orphaned (default: never)',
      orDefault(secondsOption),
    )
    .option(
      '--max-lost <percent>',
      'mark no nodes while more than this percentage of the pool is silent (default 40)',
      orDefault(wholeNumberOption),
    )
    .option(
      '--count-agent-rejections <on|off>',
      'count tasks that agents reject as rejections of their node (default off)',
      (value) => choice(value, ['on', 'off']) === 'on',
    )
    .option(
      '--count-races <on|off>',
      'also count rejections caused by competing plans (default off)',
      (value) => choice(value, ['on', 'off']) === 'on',
    )
    .addHelpText(
      'after',
      '\nThe value `default` resets a setting. A duration is a number of seconds, or has units: 10m, 1h30m, 2d.',
    )
    .action((name: string, options: SetOptions) =>
      cli.run(options, async ({ berth, print }) => {
        const change = changeOf(options);
        const { create, shards } = options;
        if (!create && shards !== undefined) {
          throw new BadInputError('--shards cannot be changed: omit it, or use --create for a new pool');
        }
        const exists = await berth.pool(name).catch((error: unknown) => {
          if (error instanceof PoolNotFoundError && create) return undefined;
          throw error instanceof PoolNotFoundError
            ? new NotThereError(`there is no pool ${name}; to create it, add --create`, { cause: error })
            : error;
        });
        if (exists && Object.keys(change).length === 0) {
          throw new BadInputError(`no setting is given for pool ${name}; see: berth pool set --help`);
        }
        // One request creates the pool with its settings, so that a wrong setting leaves no pool behind.
        const created = { pool: name, shards, settings: settingsOf(change), countRaces: options.countRaces };
        const pool = await byOption(exists ? berth.changePool(name, change) : berth.registerPool(created));
        print(pool, () => `${exists ? 'changed' : 'created'}\n${fields(poolPairs(pool))}`);
        return undefined;
      }),
    );
}

/** The settings that the options name, and no others: no name at all means that nothing is to be changed. */
function changeOf(options: SetOptions): PoolChange {
  const marksPerHour = nullable(options.marksPerHour);
  const tracker = withoutUndefined({
    enabled: options.tracker,
    countAgentRejections: options.countAgentRejections,
    threshold: nullable(options.threshold),
    windowSeconds: nullable(options.window),
    markRatePerSecond: marksPerHour && marksPerHour / 3600,
    markBurst: nullable(options.markBurst),
  });
  return withoutUndefined({
    stopRelease: nullable(options.stopRelease),
    ineligibleForSeconds: nullable(options.ineligibleFor),
    agents: nullable(options.agents),
    agentRoles: nullable(options.agentRoles),
    heartbeatSeconds: nullable(options.heartbeat),
    downAfterSeconds: nullable(options.downAfter),
    orphanAfterSeconds: nullable(options.orphanAfter),
    maxLostPercent: nullable(options.maxLost),
    countRaces: options.countRaces,
    tracker: Object.keys(tracker).length === 0 ? undefined : tracker,
  });
}

/** The settings of a new pool. Settings that are to have their default are left out. */
function settingsOf({ tracker, countRaces: _beside, ...change }: PoolChange): GivenSettings {
  return { ...withoutNulls(change), tracker: tracker && withoutNulls(tracker) };
}

function withoutNulls<T extends object>(values: T): { [K in keyof T]: Exclude<T[K], null> } {
  const given = Object.entries(values).filter(([, value]) => value !== null);
  return Object.fromEntries(given) as { [K in keyof T]: Exclude<T[K], null> };
}

function withoutUndefined<T extends object>(values: T): { [K in keyof T]?: Exclude<T[K], undefined> } {
  const given = Object.entries(values).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given) as { [K in keyof T]?: Exclude<T[K], undefined> };
}

/** The option for each setting, by the path of the setting. */
const OPTIONS: ReadonlyMap<string, string> = new Map([
  ['shards', '--shards'],
  ['ineligibleForSeconds', '--ineligible-for'],
  ['heartbeatSeconds', '--heartbeat'],
  ['downAfterSeconds', '--down-after'],
  ['orphanAfterSeconds', '--orphan-after'],
  ['maxLostPercent', '--max-lost'],
  ['tracker.threshold', '--threshold'],
  ['tracker.windowSeconds', '--window'],
  ['tracker.markBurst', '--mark-burst'],
]);
/** This option has another unit than its setting. */
const RATE = {
  path: 'tracker.markRatePerSecond',
  problem: '--marks-per-hour: expected a number above 0, at most 3600000',
};

/** Waits for `call`. If it rejects a setting, throws BadInputError with the name of the option instead. */
async function byOption<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof InvalidInputError)) throw error;
    // A new pool has its settings under `settings`.
    const problems = error.problems.map(({ path, message }) => ({ path: path.replace(/^settings\./, ''), message }));
    if (!problems.every(({ path }) => OPTIONS.has(path) || path === RATE.path)) throw error;
    const texts = problems.map(({ path, message }) =>
      path === RATE.path ? RATE.problem : `${OPTIONS.get(path)}: ${message}`,
    );
    throw new BadInputError(texts.join('; '), { cause: error });
  }
}

function roles(value: string, earlier: OrDefault<string[]> | undefined): OrDefault<string[]> {
  if (earlier === undefined) return value === DEFAULT ? DEFAULT : value.split(',');
  if (earlier === DEFAULT || value === DEFAULT)
    throw new InvalidArgumentError('Either roles or `default` are expected.');
  return [...new Set([...earlier, ...value.split(',')])];
}

function number(value: string): number {
  if (!/^\d{1,9}(\.\d{1,9})?$/.test(value)) throw new InvalidArgumentError('A number is expected, such as 10 or 0.5.');
  return Number(value);
}

function choice<const C extends string>(value: string, choices: readonly C[]): C {
  const found = choices.find((one) => one === value);
  if (found === undefined) throw new InvalidArgumentError(`One of ${choices.join(', ')} is expected.`);
  return found;
}

/** The value of a setting, or `default`. Null would not do: commander takes it for an option without a value. */
type OrDefault<T> = T | typeof DEFAULT;
const DEFAULT = 'default';

function orDefault<T>(parse: (value: string) => T): (value: string) => OrDefault<T> {
  return (value) => (value === DEFAULT ? DEFAULT : parse(value));
}

/** `value` as a PoolChange has it: null for the default. */
function nullable<T>(value: OrDefault<T> | undefined): T | null | undefined {
  return value === DEFAULT ? null : (value as T | undefined);
}

function poolPairs({ pool, index, shards, settings, open, countRaces }: Pool): (readonly [string, Cell | undefined])[] {
  return [
    ['pool', pool],
    ['index', index],
    ['open plan', open && openPlanLine(open)],
    ['shards', shards],
    ['ineligible after', trackerText(settings)],
    ['ineligible for', ineligibleText(settings)],
    ['at most', marksText(settings)],
    ['stopped tasks', stopText(settings)],
    ['rejected tasks', settings.tracker.countAgentRejections ? 'count' : 'do not count'],
    ['lost races', countRaces ? 'count' : 'do not count'],
    ['agents', agentsText(settings)],
    ['silent nodes', silenceText(settings)],
  ];
}

function trackerText({ tracker: { enabled, threshold, windowSeconds } }: PoolSettings): string {
  return enabled ? `${countedNoun(threshold, 'rejection')} in ${windowSeconds} s` : 'never';
}

function marksText({ tracker: { markRatePerSecond, markBurst } }: PoolSettings): string {
  return `${Number((markRatePerSecond * 3600).toFixed(3))} nodes an hour, ${markBurst} at once`;
}

function ineligibleText({ ineligibleForSeconds: seconds }: PoolSettings): string {
  return seconds === undefined ? 'until an operator changes it' : `${seconds} s`;
}

function stopText({ stopRelease }: PoolSettings): string {
  return stopRelease === 'plan' ? 'release immediately' : 'release when they have ended';
}

function agentsText({ agents = 'trusted', agentRoles = [] }: PoolSettings): string {
  return agents === 'trusted' ? agents : `verified; roles: ${agentRoles.join(', ') || 'none'}`;
}

function silenceText(settings: PoolSettings): string {
  const { heartbeatSeconds, downAfterSeconds, orphanAfterSeconds, maxLostPercent } = {
    ...HEARTBEAT_DEFAULTS,
    ...settings,
  };
  if (heartbeatSeconds === undefined) return "not marked; berth status names those that run Berth's agent";
  const orphaned = orphanAfterSeconds === undefined ? '' : `, tasks orphaned ${orphanAfterSeconds} s later`;
  return `disconnected after ${heartbeatSeconds} s, down ${downAfterSeconds} s later${orphaned}; at most ${maxLostPercent} % of the pool`;
}
