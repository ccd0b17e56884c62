/**
 * `npm run screenshots [-- FOLDER]` makes the pictures of the README and of the manual. It needs Chromium.
 * With `FOLDER --all` it takes every view in both themes, also of a pool with 1,000 nodes, for a person to look through.
 */
import { join } from 'node:path';
import { mock } from 'node:test';
import type { Page } from 'playwright-core';
import { playWeek } from '../../demo/office-hours/play.ts';
import { DAY_MINUTES, TIMEZONE, timeAt } from '../../demo/office-hours/week.ts';
import { startConsole } from '../../lib/console/server.ts';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import type { Engine } from '../../local/engine.ts';
import { startBrowser } from './browser.ts';
import { storeEarlierDays, storeEarlierEvenings } from './office.ts';
import { BAD_NODE, POOL, stageTroubles } from './troubles.ts';

const folder = process.argv[2] ?? fromPackageRoot('docs/images');
const isAll = process.argv[3] === '--all';
const THURSDAY_AFTERNOON = 3 * DAY_MINUTES + 17 * 60;
const OF_DOCS = [
  // It ends above the machine hours, which the picture of the office shows.
  { name: 'groups', view: 'groups', shows: 'canvas', colorScheme: 'light', height: 646 },
  { name: 'problems', view: 'problems', shows: '.problems', colorScheme: 'dark', height: 800 },
] as const;
const VIEWS = {
  problems: 'problems',
  services: 'services',
  service: `services?pool=${POOL}&service=search`,
  blocked: `services?pool=${POOL}&service=trainer`,
  failing: `services?pool=${POOL}&service=mailer`,
  task: `task?pool=${POOL}&service=mailer&task=mailer-1`,
  nodes: `nodes?pool=${POOL}&node=${BAD_NODE}`,
  large: 'nodes?pool=large',
  groups: 'groups',
  events: 'events',
  quarantine: 'quarantine',
  search: 'search?q=node-1',
};
const ALL = Object.entries(VIEWS).flatMap(([name, view]) =>
  (['light', 'dark'] as const).map((colorScheme) => ({
    name: `${name}-${colorScheme}`,
    view,
    shows: 'h1',
    colorScheme,
    height: 800,
  })),
);

console.log('staging a pool with some troubles');
const troubles = await stageTroubles('exit status 1: no mail server');
const [site, browser] = await Promise.all([
  startConsole({ env: troubles.engine.env, explain: String }),
  startBrowser(),
]);
try {
  await storeEarlierEvenings(troubles);
  if (isAll) {
    await troubles.berth.registerPool({ pool: 'large' });
    const names = Array.from(
      { length: 1_000 },
      (_, at) => `ip-10-0-${at >> 8}-${at & 255}.eu-central-1.compute.internal`,
    );
    await troubles.berth.registerNodes(names.map((nodeId) => ({ pool: 'large', nodeId, capacity: { cpu: 4_000 } })));
    for (const nodeId of names.slice(40, 46)) await troubles.berth.setNodeStatus('large', nodeId, 'down');
  }
  for (const { name, view, shows, colorScheme, height } of isAll ? ALL : OF_DOCS) {
    const page = await browser.newPage({ viewport: { width: 1440, height }, colorScheme });
    await page.goto(`${site.url}#/${view}`);
    await page.locator(shows).first().waitFor();
    await page.locator('.loading').first().waitFor({ state: 'detached' });
    if (view === 'groups') await earlierSizesDrawn(page);
    const path = join(folder, `console-${name}.png`);
    await page.screenshot({ path, fullPage: isAll });
    await page.close();
    console.log(`wrote ${path}`);
  }
  console.log("playing the README's schedule from Monday to Thursday");
  const { signal } = new AbortController();
  await playWeek({ days: THURSDAY_AFTERNOON / DAY_MINUTES, signal, onSample: () => undefined, onEnd: pictureOffice });
} finally {
  await browser.close();
  await site.close();
  await troubles.stop();
}

/** The page asks every second, so by the second answer with the earlier sizes it has drawn the first. */
async function earlierSizesDrawn(page: Page): Promise<void> {
  for (let answers = 0; answers < 2; answers++) {
    await page.waitForResponse(async (one) => one.url().includes('api/events') && 'value' in (await one.json()));
  }
}

/** The console and the browser get the demo's date, so the picture is the same on every day. */
async function pictureOffice(engine: Engine): Promise<void> {
  const now = timeAt(THURSDAY_AFTERNOON + 0.1);
  mock.timers.enable({ apis: ['Date'], now });
  await storeEarlierDays(engine, timeAt(0));
  const office = await startConsole({ env: engine.env, explain: String, clock: () => now });
  try {
    const page = await browser.newPage({ viewport: { width: 1200, height: 800 }, timezoneId: TIMEZONE });
    await page.clock.setFixedTime(now);
    await page.goto(office.url);
    await page.locator('h3').waitFor();
    await earlierSizesDrawn(page);
    const path = join(folder, 'console-usage.png');
    await page.screenshot({ path, fullPage: true });
    console.log(`wrote ${path}`);
  } finally {
    mock.timers.reset();
    await office.close();
  }
}
