import { ScanCommand } from '@aws-sdk/lib-dynamodb';
import { AGENTS_CLUSTER } from '../../../model/agent-group.ts';
import type { ClusterSettings } from '../../../node-scaler/clusters/cluster-settings.ts';
import { scalerKey } from '../../../store/keys.ts';
import { pagesOf } from '../../../store/pages.ts';
import { TABLES } from '../../../store/tables.ts';
import { AGENTS_CLUSTER_ID } from '../../agent-groups/read.ts';
import type { Connection, Env } from '../../connection.ts';

/** The item of a cluster stays when the cluster leaves the settings. Its last tick then falls behind the others'. */
const BEHIND_MS = 15 * 60_000;

/** The agent groups of a deployment whose settings are unknown. */
export const AGENTS_SETTINGS: ClusterSettings = { ...AGENTS_CLUSTER, groups: [], pools: ['*'] };

/**
 * The clusters that the node scaler works on, by its table: that is the same in every kind of app. Their settings are
 * unknown here, so no pool counts as forbidden. Empty if no deployment is named.
 */
export async function tickedClusters({
  connection,
  env,
}: {
  readonly connection: Connection;
  readonly env: Env;
}): Promise<ClusterSettings[]> {
  const TableName = env[TABLES.scaler.env];
  if (!TableName) return [];
  const ticks = new Map<string, number>();
  const names = { ProjectionExpression: '#key, lastTick', ExpressionAttributeNames: { '#key': 'pool' } };
  const pages = pagesOf((ExclusiveStartKey) =>
    connection.dynamo.send(new ScanCommand({ TableName, ExclusiveStartKey, ...names })),
  );
  for await (const { Items = [] } of pages) {
    for (const { pool, lastTick } of Items) ticks.set(String(pool), Number(lastTick ?? 0));
  }
  const newest = Math.max(...ticks.values());
  return [...ticks.keys()].sort().flatMap((key) => {
    const [, region, name] = /^([a-z0-9-]+)\/([\w-]+)$/.exec(key.slice(scalerKey('').length)) ?? [];
    if (region === undefined || name === undefined || !key.startsWith(scalerKey(''))) return [];
    if (newest - (ticks.get(key) ?? 0) > BEHIND_MS) return [];
    return key === scalerKey(AGENTS_CLUSTER_ID) ? [AGENTS_SETTINGS] : [{ name, region, groups: [], pools: ['*'] }];
  });
}
