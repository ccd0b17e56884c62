import * as z from 'zod/mini';
import { dateAt, isTimezone } from '../../cron/time-zones.ts';
import { groupBy } from '../../group-by.ts';
import { BadInputError } from '../../input/bytes.ts';
import { dayTotalsSchema, type GroupTotals } from '../../model/usage.ts';
import { clusterIdOf } from '../../node-scaler/clusters/cluster-settings.ts';
import { epochMs, objectOf, oneLine, parsed } from '../../schema.ts';
import { SCALER } from '../../settings/settings.ts';
import { USAGE } from '../../settings/usage.ts';
import { pagesOf } from '../../store/pages.ts';
import { scalerStore } from '../../store/scaler-store.ts';
import { TABLES } from '../../store/tables.ts';
import { listed } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import { byName, ifDeployed } from '../answers/deployment.ts';
import { historyPage } from '../answers/events/events-table.ts';
import { tickedClusters } from '../answers/groups/ticked-clusters.ts';
import type { Connection } from '../connection.ts';
import { passOver } from '../passed-over.ts';
import { groupUsageOf } from './usage-days.ts';
import type { Usage, UsageOptions } from './usage-results.ts';

const DAY_MS = 86_400_000;
/** No place has an earlier date than this zone, which is twelve hours behind UTC. */
const EARLIEST_ZONE = 'Etc/GMT+12';

const SINCE = 'a date such as 2027-12-01, or a time in milliseconds since 1970';
const PRICE = 'a number above 0';
const optionsSchema = objectOf({
  since: z.optional(z.union([z.iso.date({ error: SINCE }), epochMs], { error: SINCE })),
  price: z.optional(z.number({ error: PRICE }).check(z.gt(0, PRICE))),
});

const itemSchema = z.object({
  cluster: z.string(),
  totals: dayTotalsSchema.check(z.refine(({ timezone }) => isTimezone(timezone))),
});

export async function readUsage(
  connection: Connection,
  names: readonly string[] | 'all',
  options: UsageOptions,
): Promise<Usage> {
  const now = connection.clock();
  const { since = (now - USAGE.shownDays * DAY_MS) as EpochMs, price } = parsed(optionsSchema, options, 'the options');
  const firstDateIn = (zone: string): string =>
    typeof since === 'string' ? since : dateAt(Math.min(since, now + 2 * DAY_MS) as EpochMs, zone);
  if (firstDateIn(EARLIEST_ZONE) > dateAt((now + DAY_MS) as EpochMs, EARLIEST_ZONE))
    throw new BadInputError('the first day is in the future: specify today or an earlier day');
  const stored = await readTotals(connection, firstDateIn(EARLIEST_ZONE));
  const inPeriod = stored.filter(({ totals }) => totals.date >= firstDateIn(totals.timezone));
  const named = inPeriod.filter(({ totals }) => names === 'all' || names.includes(totals.group));
  if (names !== 'all') await reportUnrecorded(connection, names, inPeriod);
  const groups = [...groupBy(named, ({ cluster, totals }) => `${cluster} ${totals.group}`).values()].map((those) => {
    const newest = those.reduce((a, b) => (b.totals.until > a.totals.until ? b : a));
    const records = those.map(({ totals }) => totals);
    return groupUsageOf(records, newest, now, price);
  });
  return { groups: groups.sort((a, b) => byName(a.cluster, b.cluster) || byName(a.group, b.group)) };
}

/** Warns of a group whose first record is still to come, and rejects any other name without a record. */
async function reportUnrecorded(
  connection: Connection,
  names: readonly string[],
  stored: readonly GroupTotals[],
): Promise<void> {
  const known = [...new Set(stored.map(({ totals }) => totals.group))].sort(byName);
  const unrecorded = names.filter((name) => !known.includes(name));
  if (unrecorded.length === 0) return;
  const others = known.length === 0 ? '' : `, only for ${listed(known, SCALER.namesInMessage)}`;
  const message = `no usage is recorded for ${oneLine(unrecorded.join(', '), 500)} in this period${others}. A new node group gets its first record within an hour`;
  const counted = await countedGroups(connection).catch(passOver(connection, 'new node groups were not looked for'));
  if (!unrecorded.every((name) => counted?.includes(name))) throw new BadInputError(message);
  connection.onWarning?.(message);
}

/** The groups whose usage the node scaler counts at present. It keeps their totals in its own table between two records. */
async function countedGroups(connection: Connection): Promise<string[] | undefined> {
  return ifDeployed(connection, 'scaler', async (scaler) => {
    const clusters = await tickedClusters({ connection, env: { [TABLES.scaler.env]: scaler } });
    const store = scalerStore(connection.dynamo, { scaler });
    const states = await Promise.all(clusters.map((cluster) => store.read(clusterIdOf(cluster))));
    return states.flatMap(({ memories }) => [...(memories?.values() ?? [])].flatMap(({ usage }) => usage?.group ?? []));
  });
}

async function readTotals(connection: Connection, firstDate: string): Promise<GroupTotals[]> {
  const query = {
    KeyConditionExpression: '#log = :log AND #entry >= :first',
    ExpressionAttributeNames: { '#log': 'log', '#entry': 'entry' },
    ExpressionAttributeValues: { ':log': USAGE.partition, ':first': firstDate },
  };
  const stored: GroupTotals[] = [];
  for await (const page of pagesOf((start) => historyPage(connection, { ...query, ExclusiveStartKey: start }))) {
    for (const item of page.Items ?? []) {
      const { data } = itemSchema.safeParse(item);
      if (data) stored.push(data);
      else connection.onWarning?.(`the usage lacks ${oneLine(String(item.entry), 500)}, whose record is damaged`);
    }
  }
  return stored;
}
