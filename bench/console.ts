import { setTimeout as sleep } from 'node:timers/promises';
import { startConsole } from '../lib/console/server.ts';
import { totalUsage, usageBetween } from '../local/dynamodb/usage.ts';
import { startBed } from './bed.ts';
import { count, type Measure } from './figure.ts';
import { PRICES } from './prices.ts';

const POOL = 'watched';
const TABS = 20;
const SECONDS = 120;

/** What the tabs ask, besides the status: each of the views, and a node. */
const VIEWS = [
  [],
  [`service?pool=${POOL}&service=s0`],
  [`nodes?pool=${POOL}`, `tasks?pool=${POOL}`],
  [`nodes?pool=${POOL}`, `whyNode?pool=${POOL}&node=n0`, `tasks?pool=${POOL}&node=n0`],
  ['events?last=86400000'],
];

/** Each node has three tasks. The second is small enough for its status to be read every twelve seconds. */
const SIZES = [
  { name: '100 nodes', nodes: 100, emptyPools: 0, mostRequests: 2 },
  { name: '3 pools, 14 nodes', nodes: 14, emptyPools: 2, mostRequests: 5 },
] as const;

/** The requests and the price of a console with many tabs on a quiet installation. */
export async function openConsole(onProgress: (step: string) => void): Promise<Measure[]> {
  return (await Promise.all(SIZES.map((size) => measure(size, onProgress)))).flat();
}

async function measure(size: (typeof SIZES)[number], onProgress: (step: string) => void): Promise<Measure[]> {
  const bed = await startBed(onProgress, { scheduler: true });
  try {
    const ids = Array.from({ length: size.nodes }, (_, at) => at);
    await bed.berth.registerPool({ pool: POOL });
    for (let at = 0; at < size.emptyPools; at++) await bed.berth.registerPool({ pool: `empty${at}` });
    await bed.berth.registerNodes(ids.map((at) => ({ pool: POOL, nodeId: `n${at}`, capacity: { cpu: 4000 } })));
    const plans = ids.map((slot) => ({
      ...{ planId: `p${slot}`, pool: POOL },
      placements: [0, 1, 2].map((at) => ({ taskId: `t${slot}-${at}`, serviceId: `s${at}`, slot, nodeId: `n${slot}` })),
    }));
    await bed.apply(plans);
    onProgress(`${TABS} tabs for ${SECONDS} s`);
    let requests = 0;
    const site = await startConsole({ env: bed.engine.env, explain: String, onRequest: () => (requests += 1) });
    const questions = Array.from({ length: TABS }, (_, tab) => ['status', ...(VIEWS[tab % VIEWS.length] ?? [])]).flat();
    const ask = async (question: string): Promise<void> => {
      const { error } = (await (await fetch(`${site.url}api/${question}`)).json()) as { error?: string };
      if (error !== undefined) throw new Error(`${question}: ${error}`);
    };
    try {
      await Promise.all(questions.map(ask));
      const [before, opening, begun] = [bed.engine.meter.read(), requests, performance.now()];
      while (performance.now() - begun < SECONDS * 1000) await Promise.all([sleep(1000), ...questions.map(ask)]);
      const seconds = (performance.now() - begun) / 1000;
      const dynamo = totalUsage(usageBetween(before, bed.engine.meter.read()).client ?? {});
      const dollars = dynamo.readUnits * PRICES.readUnit + (requests - opening - dynamo.requests) * PRICES.fifoRequest;
      return [
        count(`${size.name}: requests to open the five views`, opening),
        count(`${size.name}: requests of a console with ${TABS} tabs`, (requests - opening) / seconds, {
          unit: 'a second',
          atMost: size.mostRequests,
        }),
        count(`${size.name}: its price`, (100 * dollars * 3600) / seconds, { unit: 'cents an hour', atMost: 0.4 }),
      ];
    } finally {
      await site.close();
    }
  } finally {
    await bed.stop();
  }
}
