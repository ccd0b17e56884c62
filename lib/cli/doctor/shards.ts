import { queryAccounts } from '../../client/stored/pool-nodes.ts';
import { readPools } from '../../client/stored/pools.ts';
import { BOUNDS } from '../../settings/settings.ts';
import { QUEUE_ENV } from '../../store/tables.ts';
import { countedNoun } from '../../text.ts';
import type { CommandRun } from '../frame/context.ts';
import { type Finding, findingsOf, IN_AWS, ok, reading, skipped, type Verdict, warning } from './finding.ts';
import { isDenied } from './mappings.ts';

/** A partition key serves 3,000 reads a second, and an agent reads ten times a second during a rollout. The rest is for workers. */
const NODES_PER_SHARD = 200;

export interface PoolSize {
  readonly pool: string;
  readonly shards: number;
  readonly nodes: number;
}

/** Checks that no pool has outgrown its shards. A policy that does not allow the check is no failure. */
export async function shardFindings({ env, connection }: CommandRun, prefix: string): Promise<Finding[]> {
  if (!env[QUEUE_ENV.plans]) return [];
  const judge = async (): Promise<Verdict | Verdict[]> => {
    try {
      const sizes: PoolSize[] = [];
      for (const { pool, shards } of await readPools(connection)) {
        sizes.push({ pool, shards, nodes: (await queryAccounts(connection, { pool, shards })).items.length });
      }
      return shardVerdicts(sizes);
    } catch (error) {
      if (!isDenied(error)) throw error;
      return skipped('not checked: allow reading pools and nodes, as docs/policies/operator.json does');
    }
  };
  return findingsOf({ check: 'shards', subject: prefix }, await reading(judge), IN_AWS, (verdicts) => verdicts);
}

export function shardVerdicts(pools: readonly PoolSize[]): Verdict[] {
  const outgrown = pools.filter(({ nodes, shards }) => nodes > shards * NODES_PER_SHARD);
  if (outgrown.length === 0) return [ok(`no pool has more than ${NODES_PER_SHARD} nodes for each shard`)];
  return outgrown.map(({ pool, shards, nodes }) => {
    // Twice what it needs now, so that the new pool can grow.
    const wanted = Math.min(BOUNDS.shardsMax, Math.ceil((2 * nodes) / NODES_PER_SHARD));
    const pools = nodes > wanted * NODES_PER_SHARD ? 'several pools with new names, each' : 'a pool with a new name';
    return warning(
      `pool ${pool} has ${nodes} nodes on ${countedNoun(shards, 'shard')}, so DynamoDB may throttle its agents and plans; a shard is enough for ${NODES_PER_SHARD} nodes`,
      `the shards of a pool cannot be changed. Create ${pools} with berth pool set NAME --create --shards ${wanted}, and move nodes and services there: see "Move to a pool with more shards" in docs/reference/operations.md`,
    );
  });
}
