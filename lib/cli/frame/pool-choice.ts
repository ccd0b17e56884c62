import { Option } from 'commander';
import { listed } from '../../text.ts';
import type { CommandRun, CommonOptions } from './context.ts';
import { BadInputError, confirmed, type Io, NotThereError } from './io.ts';
import { poolNames, severalPoolsError } from './pool-search.ts';

export interface PoolOptions extends CommonOptions {
  readonly pool?: string;
}

export function poolOption(): Option {
  return new Option('--pool <pool>', 'the pool');
}

/** The pool that the line names, or the only one that there is. pool-default.ts has put BERTH_POOL into the line. */
export async function chosenPool(
  run: Pick<CommandRun, 'berth'>,
  { pool }: PoolOptions,
  argument?: string,
): Promise<string> {
  const named = argument ?? pool;
  if (named !== undefined) return named;
  const pools = await poolNames(run);
  if (pools.length > 1) throw severalPoolsError(pools);
  if (pools[0] !== undefined) return pools[0];
  throw new NotThereError('there is no pool yet; create one with berth pool set NAME --create');
}

/** How a command tells of a change that it makes in every pool, as in `removes web from`. */
interface ChangeInPools {
  readonly does: string;
  readonly question: string;
  readonly undone: string;
}

/** Without a pool, some commands change several. Scripts rely on that, but a person is asked first. */
export async function confirmSeveralPools(
  io: Io,
  pools: readonly string[],
  { does, question, undone }: ChangeInPools,
  dryRun: true | undefined,
): Promise<void> {
  if (pools.length < 2) return;
  io.err(`warning: without --pool, this ${does} each of the pools ${listed(pools, 10)}\n`);
  if (dryRun || !io.terminal || (await confirmed(io, question))) return;
  throw new BadInputError(`${undone}; specify the pool with --pool`);
}

/** The arguments of a command with the usage `[pool] <name>`, which commander knows as `<first> [second]`. */
export function poolAndName(first: string, second: string | undefined): [pool: string | undefined, name: string] {
  return second === undefined ? [undefined, first] : [first, second];
}
