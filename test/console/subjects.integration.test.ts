import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type Berth, connect } from '../../lib/client/index.ts';
import { type RunningConsole, startConsole } from '../../lib/console/server.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { berthCommand } from '../support/command.ts';
import { startBrowser } from './browser.ts';
import { expectAccessible, openView, shows, textOf } from './pages.ts';
import { startRelay } from './relay.ts';

/** The console in Chromium shows the very thing that a link, an address or a search names, or says why it cannot. */

let engine: Engine;
let berth: Berth;
let site: RunningConsole;
let browser: Browser;
let tabs: BrowserContext;

beforeAll(async () => {
  [engine, browser] = await Promise.all([startEngine({ maxConcurrency: 1 }), startBrowser()]);
  berth = connect({ env: engine.env });
  await berth.registerPool({ pool: 'prod', shards: 1 });
  await berth.registerNodes(['web-1', 'web-10'].map((nodeId) => ({ pool: 'prod', nodeId, capacity: { cpu: 4000 } })));
  const stopped = { taskId: 'old', serviceId: 'batch', slot: 1, nodeId: 'web-1' };
  const failed = { taskId: 'crash', serviceId: 'mailer', slot: 1, nodeId: 'web-10' };
  const placements = [
    { ...stopped, resources: { cpu: 1000 } },
    { taskId: 'same', serviceId: 'shop_api', slot: 1, nodeId: 'web-1', resources: { cpu: 1200 } },
    { taskId: 'same', serviceId: 'shop_api', slot: 2, nodeId: 'web-10', resources: { cpu: 400 } },
    { taskId: 'loose', serviceId: '', nodeId: 'web-10', resources: { cpu: 800 } },
    { ...failed, resources: { cpu: 200 } },
  ];
  await berth.submit({ planId: 'place', pool: 'prod', placements });
  for (const task of [stopped, failed]) await berth.reportTask({ ...task, pool: 'prod' }, { state: 'running' });
  await berth.reportTask({ ...failed, pool: 'prod' }, { state: 'failed' });
  await berth.submit({ planId: 'stop', pool: 'prod', stops: [stopped] });
  site = await startConsole({ env: engine.env, explain: String });
  tabs = await browser.newContext();
  await tabs.newPage();
});
afterAll(async () => {
  await browser?.close();
  await site?.close();
  berth?.close();
  await engine?.stop();
});

const open = (view: string, { url } = site): Promise<Page> => openView(tabs, url, view);

it("draws on a node's bar only what the node holds, although a stopped task has not ended", async () => {
  const { out } = await berthCommand(engine.env, ['node', 'list', '--pool', 'prod']);
  expect(out).toMatch(/web-1 .*2800 of 4000/);
  const page = await open('nodes?pool=prod&node=web-1');
  await page.getByRole('button', { name: 'shop_api' }).waitFor();
  const card = page.locator('.node-card[aria-current="true"]');
  expect(await card.textContent()).toContain('1.2 of 4 cores');
  const parts = await card.locator('.bar i').evaluateAll((all) => all.map(({ title, style }) => [title, style.width]));
  expect(parts).toEqual([['shop_api#1: 1.2 cores', '30%']]);
  await shows(page, /batch#1 running, told to stop\s+1 core, released/);
  await expectAccessible(page);
  await page.getByRole('link', { name: 'old' }).click();
  await shows(page, /reservations\s+CPU 1 core, released/);
});

it("marks a failed task's reservations as released, and not those of a task that holds them", async () => {
  await shows(await open('task?pool=prod&service=mailer&task=crash'), /reservations\s+CPU 0.2 cores, released/);
  await shows(await open('task?pool=prod&service=shop_api&task=same&slot=shop_api%232'), /CPU 0.4 cores\n/);
});

it('says that a service whose tasks have ended holds nothing in its pool', async () => {
  const page = await open('services?pool=prod&service=mailer');
  await page.locator('p', { hasText: 'In pool' }).getByRole('link', { name: 'prod' }).click();
  await shows(page, 'The service mailer holds nothing on these nodes.');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'shop_api' }).click();
  await expect.poll(() => textOf(page)).not.toContain('holds nothing');
});

it('opens each of two tasks that have the same id', async () => {
  const page = await open('services?pool=prod&service=shop_api');
  await page.getByRole('link', { name: 'shop_api#2' }).click();
  await shows(page, /^Task\s.*reservations/s);
  expect(await textOf(page)).toMatch(/shop_api#2.*on node web-10/s);
  await expectAccessible(page);
});

it("returns with Back to the link in a slot's history", async () => {
  const page = await open('services?pool=prod&service=shop_api');
  await page.locator('summary').last().click();
  await page.getByRole('link', { name: 'same' }).press('Enter');
  await shows(page, /^Task\s.*reservations/s);
  await page.goBack();
  await shows(page, 'Slots');
  expect(await page.locator('details').evaluateAll((all) => all.map((one) => one.hasAttribute('open')))).toEqual([
    false,
    true,
  ]);
  await expect.poll(() => page.locator('details[open] a:focus').count()).toBe(1);
  await expectAccessible(page);
});

it.each([
  ['events?q=prod', /mailer#1/],
  ['services?q=prod', /shop_api/],
])("%s filters by the pool's name", async (view, text) => shows(await open(view), text));

describe('an address', () => {
  it.each([
    ['events?hours=5', 'Time', 'the last 5 hours', /newest first/],
    ['events?about=nonsense', 'About', 'anything', /newest first/],
    ['events?pool=gone', 'Pool', 'gone', /No events/],
    ['services?pool=gone', 'Pool', 'gone', /There is no pool gone\./],
    ['nodes?pool=&state=asleep', 'State', 'asleep', /No node matches/],
  ])('%s has its value in the list %s', async (view, name, value, text) => {
    const page = await open(view);
    await shows(page, text);
    expect(await page.getByRole('combobox', { name }).locator('option:checked').allInnerTexts()).toEqual([value]);
    await expectAccessible(page);
  });

  it.each([
    ['services?service=shop_api', /names the service shop_api, but not its pool.*shop_api\s+prod/s],
    ['task?service=shop_api&task=same', /must name a task and its pool/],
    ['task?pool=prod', /must name a task and its pool/],
  ])('%s says what it lacks', async (view, text) => {
    const page = await open(view);
    await shows(page, text);
    await expectAccessible(page);
  });
});

describe('the tasks without a service', () => {
  it('are found by their slot', async () => {
    const page = await open('search?q=@web-10');
    await shows(page, /No service matches.*loose\s+assigned\s+@web-10/s);
    expect(await textOf(page)).not.toContain('shop_api');
    await expectAccessible(page);
  });

  it('are highlighted by the legend', async () => {
    const page = await open('nodes?pool=prod');
    await page.getByRole('button', { name: 'no service' }).click();
    const bright = () => page.locator('.node-card i:not(.faded)').evaluateAll((all) => all.map(({ title }) => title));
    await expect.poll(bright).toEqual(['@web-10: 0.8 cores']);
    await expectAccessible(page);
  });
});

describe('with servers behind relays', () => {
  async function relayed() {
    const { dynamodb, sqs } = engine.endpoints;
    const relays = await Promise.all([startRelay(dynamodb), startRelay(sqs)]);
    const env = { ...engine.env, AWS_ENDPOINT_URL_DYNAMODB: relays[0].url, AWS_ENDPOINT_URL_SQS: relays[1].url };
    const own = await startConsole({ env, explain: String });
    onTestFinished(async () => {
      await own.close();
      for (const relay of relays) relay.close();
    });
    return { own, relays };
  }

  it('names expired credentials, at its start and later, until they are renewed', async () => {
    const { own, relays } = await relayed();
    const expire = (isExpired: boolean): void => {
      for (const relay of relays) relay.expire(isExpired);
    };
    const alerts = () => page.getByRole('alert').allInnerTexts();
    expire(true);
    const page = await open('problems', own);
    await expect.poll(alerts).toEqual([expect.stringMatching(/^Your AWS credentials have expired\. Renew them/)]);
    expire(false);
    await shows(page, '2 nodes');
    await expect.poll(alerts).toEqual([]);
    expire(true);
    await expect.poll(alerts).not.toEqual([]);
    expect(await alerts()).toEqual([expect.stringMatching(/^Out of date: .*credentials have expired/)]);
    expect(await textOf(page)).toContain('2 nodes');
    await expectAccessible(page);
  });

  it('gives one notice in plain words for all parts that get no response', async () => {
    const { own, relays } = await relayed();
    relays[1].cut(true);
    const page = await open('problems', own);
    await shows(page, 'Not read');
    expect(await page.locator('.notice.warn').allInnerTexts()).toEqual([
      expect.stringMatching(/^Not read: queue .*There was no response.*restart berth console\.$/),
    ]);
    await expectAccessible(page);
  });
});

it("a node's bar is no longer for many small tasks than their reservations", async () => {
  await berth.registerPool({ pool: 'small', shards: 1 });
  await berth.registerNodes([{ pool: 'small', nodeId: 'n1', capacity: { cpu: 32_000 } }]);
  const task = { serviceId: 'tiny', nodeId: 'n1', resources: { cpu: 100 } };
  const placements = Array.from({ length: 80 }, (_, at) => ({ ...task, taskId: `t${at}`, slot: at + 1 }));
  await berth.submit({ planId: 'tiny', pool: 'small', placements });
  const page = await open('nodes?pool=small');
  const last = page.locator('.node-card .bar i').nth(79);
  await last.waitFor({ state: 'attached' });
  const share = await last.evaluate((part) => {
    const bar = part.parentElement.getBoundingClientRect();
    return (part.getBoundingClientRect().right - bar.left) / bar.width;
  });
  expect(share).toBeCloseTo(0.25, 1);
});

describe('with a second pool', () => {
  const [pool, nodeId, serviceId] = [`z${'p'.repeat(59)}`, 'n'.repeat(117), 's'.repeat(117)];
  const label = 'k'.repeat(60);
  const taskId = 't'.repeat(117);

  beforeAll(async () => {
    await berth.registerPool({ pool, shards: 1 });
    const capacity = { cpu: 4000, memory: 4096, disk: 1024, gpu: 2 };
    await berth.registerNodes([
      { pool, nodeId: 'web-2', capacity },
      { pool, nodeId, capacity: { cpu: 4000 }, labels: { [label]: 'v' } },
    ]);
    const task = { taskId, serviceId, slot: 1, nodeId };
    await berth.submit({ planId: 'long', pool, placements: [{ ...task, resources: { cpu: 100 } }] });
    await berth.reportTask({ ...task, pool }, { state: 'running' });
  });

  it("a node's address without a pool offers the pools", async () => {
    const page = await open('nodes?node=web-2');
    await shows(page, 'The address names the node web-2, but not its pool.');
    await page.getByRole('link', { name: pool }).click();
    await shows(page, /web-2 ready.*No tasks are running here/s);
  });

  it("a node's card says how many resources it leaves out", async () => {
    const page = await open(`nodes?pool=${pool}`);
    const cards = () => page.locator('.node-card').allInnerTexts();
    await expect.poll(cards).toEqual([expect.not.stringContaining('more'), expect.stringMatching(/1 more resource$/)]);
  });

  it.each([
    ['the map', `nodes?pool=${pool}&by=label:${label}`, serviceId],
    ["a node's panel", `nodes?pool=${pool}&node=${nodeId}`, taskId],
    ['the list of services', 'services', serviceId],
    ['a service', `services?pool=${pool}&service=${serviceId}`, 'Slots'],
    ['a task', `task?pool=${pool}&service=${serviceId}&task=${taskId}`, 'reservations'],
    ['the search', 'search?q=ttt', taskId],
    ['the nodes that a search finds', `search?q=${label}`, 'nnnn'],
    ['the events', `events?pool=${pool}`, 'newest first'],
    ['the problems', 'problems', 'nodes'],
  ])('long names and labels do not widen %s', async (_, view, text) => {
    const page = await open(view);
    await shows(page, text);
    await expectAccessible(page);
  });
});
