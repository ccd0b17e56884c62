import * as z from 'zod/mini';
import { dateAt, isTimezone } from '../../cron/time-zones.ts';
import { groupBy } from '../../group-by.ts';
import { BadInputError } from '../../input/bytes.ts';
import { dayTotalsSchema, type GroupTotals } from '../../model/usage.ts';
import { epochMs, objectOf, oneLine, parsed } from '../../schema.ts';
import { SCALER } from '../../settings/settings.ts';
import { USAGE } from '../../settings/usage.ts';
import { pagesOf } from '../../store/pages.ts';
import { listed } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import { byName } from '../answers/deployment.ts';
import { historyPage } from '../answers/events/events-table.ts';
import type { Connection } from '../connection.ts';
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
  if (names !== 'all') rejectUnknown(names, inPeriod);
  const groups = [...groupBy(named, ({ cluster, totals }) => `${cluster} ${totals.group}`).values()].map((those) => {
    const newest = those.reduce((a, b) => (b.totals.until > a.totals.until ? b : a));
    const records = those.map(({ totals }) => totals);
    return groupUsageOf(records, newest, now, price);
  });
  return { groups: groups.sort((a, b) => byName(a.cluster, b.cluster) || byName(a.group, b.group)) };
}

function rejectUnknown(names: readonly string[], stored: readonly GroupTotals[]): void {
  const known = [...new Set(stored.map(({ totals }) => totals.group))].sort(byName);
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length === 0) return;
  const others = known.length === 0 ? '' : `, only for ${listed(known, SCALER.namesInMessage)}`;
  throw new BadInputError(
    `no usage is recorded for ${oneLine(unknown.join(', '), 500)} in this period${others}. A new node group gets its first record within an hour`,
  );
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
