import { Option } from 'commander';
import type { CommandRun, CommonOptions } from './context.ts';
import { NotThereError } from './io.ts';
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

/** The arguments of a command with the usage `[pool] <name>`, which commander knows as `<first> [second]`. */
export function poolAndName(first: string, second: string | undefined): [pool: string | undefined, name: string] {
  return second === undefined ? [undefined, first] : [first, second];
}
