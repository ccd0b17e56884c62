import type { Browser, BrowserContext, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Berth, connect } from '../../lib/client/index.ts';
import { type RunningConsole, startConsole } from '../../lib/console/server.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { startBrowser } from './browser.ts';
import { click, openView, shows } from './pages.ts';

/** The console in Chromium keeps the reader's pool, focus and scroll position. */

let engine: Engine;
let berth: Berth;
let site: RunningConsole;
let browser: Browser;
let tabs: BrowserContext;

async function addPool(pool: string, count: number): Promise<void> {
  await berth.registerPool({ pool, shards: 1 });
  const nodeOf = (at: number) => ({ pool, nodeId: `${pool}-${at + 1}`, capacity: { cpu: 1000 } });
  await berth.registerNodes(Array.from({ length: count }, (_, at) => nodeOf(at)));
}

beforeAll(async () => {
  [engine, browser] = await Promise.all([startEngine({ maxConcurrency: 1 }), startBrowser()]);
  berth = connect({ env: engine.env });
  await Promise.all([addPool('prod', 50), addPool('test', 1)]);
  const placements = [{ taskId: 'web-1', serviceId: 'web', slot: 1, nodeId: 'prod-1', resources: { cpu: 100 } }];
  await berth.submit({ planId: 'web', pool: 'prod', placements });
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

const open = (view: string): Promise<Page> => openView(tabs, site.url, view);

/** Waits until the page has been drawn and has run its effects, which may move the focus. */
async function settle(page: Page): Promise<void> {
  await page.evaluate(
    'new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(done))))',
  );
}

async function expectFocus(target: Locator): Promise<void> {
  await settle(target.page());
  await expect.poll(() => target.and(target.page().locator(':focus')).count()).toBe(1);
}

describe.each([
  ['on a desk', { width: 1280, height: 600 }],
  ['on a phone', { width: 320, height: 600 }],
])('the keyboard %s', (_, viewport) => {
  async function openAt(view: string): Promise<Page> {
    const page = await open(view);
    await page.setViewportSize(viewport);
    return page;
  }

  it('stays on the legend, and on the choice of the pool', async () => {
    const page = await openAt('nodes?pool=prod');
    const service = page.getByRole('button', { name: 'web' });
    await service.press('Enter');
    await expect.poll(() => service.getAttribute('aria-pressed')).toBe('true');
    await expectFocus(service);
    const pool = page.getByRole('combobox', { name: 'Pool' });
    await pool.press('ArrowDown');
    await shows(page, 'test-1');
    await expectFocus(pool);
  });

  it.each(['Escape', 'Enter'])('returns to the node when %s closes its panel', async (key) => {
    const page = await openAt('nodes?pool=prod');
    await page.getByRole('button', { name: 'web' }).waitFor();
    const node = page.getByRole('link', { name: 'prod-45' });
    await node.focus();
    const y = await page.evaluate<number>('scrollY');
    expect(y).toBeGreaterThan(viewport.height);
    await page.keyboard.press('Enter');
    await shows(page, 'Rejections');
    if (key === 'Enter') await page.keyboard.press('Tab');
    await page.keyboard.press(key);
    await shows(page, 'These are reservations');
    await expectFocus(node);
    expect(await page.evaluate('scrollY')).toBe(y);
  });

  it('returns with Back to the link that it has followed in a long list', async () => {
    const page = await openAt('search?q=prod');
    const link = page.getByRole('link', { name: 'prod-45' });
    await link.focus();
    const y = await page.evaluate<number>('scrollY');
    await page.keyboard.press('Enter');
    await shows(page, 'Rejections');
    await page.goBack();
    await shows(page, 'Nodes of test');
    await expectFocus(link);
    await expect.poll(() => page.evaluate('scrollY')).toBe(y);
  });
});

it('shows three rejections for one cause as one, whatever their amounts', async () => {
  for (const cpu of [2000, 2000, 3000]) {
    const id = `big-${crypto.randomUUID()}`;
    const { index } = await berth.snapshot('test');
    const placements = [{ taskId: id, serviceId: 'big', slot: 1, nodeId: 'test-1', resources: { cpu } }];
    await berth.submit({ planId: id, pool: 'test', snapshotIndex: index, placements });
  }
  for (const view of ['nodes?pool=test&node=test-1', 'services?pool=test&service=big']) {
    await shows(await open(view), /Rejections\s+[^\n]*3000 of cpu asked for[^\n]*\s+3 times/);
  }
});

it('stays on the pool that Nodes has opened with, and names it in the address', async () => {
  const page = await open('problems');
  await click(page, 'Nodes');
  await page.getByLabel('Filter').fill('prod-45');
  await shows(page, '1 of 50 nodes');
  await addPool('early', 1);
  await page.getByRole('button', { name: 'Refresh' }).click();
  await page.getByRole('option', { name: 'early' }).waitFor({ state: 'attached' });
  expect(await page.getByRole('combobox', { name: 'Pool' }).inputValue()).toBe('prod');
  expect(page.url()).toMatch(/#\/nodes\?pool=prod&q=prod-45$/);
});
