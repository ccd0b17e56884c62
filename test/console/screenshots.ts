/**
 * `npm run screenshots [-- FOLDER]` makes the pictures of the README and of the manual. It needs Chromium.
 * With `FOLDER --all` it takes every view in both themes, also of a pool with 1,000 nodes, for a person to look through.
 */
import { join } from 'node:path';
import { startConsole } from '../../lib/console/server.ts';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import { startBrowser } from './browser.ts';
import { stageOffice } from './office.ts';
import { BAD_NODE, POOL, stageTroubles } from './troubles.ts';

const folder = process.argv[2] ?? fromPackageRoot('docs/images');
const isAll = process.argv[3] === '--all';
const OF_DOCS = [
  { name: 'groups', view: 'groups', shows: 'canvas', colorScheme: 'light' },
  { name: 'usage', view: '', shows: 'h3', colorScheme: 'light' },
  { name: 'problems', view: 'problems', shows: '.problems', colorScheme: 'dark' },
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
  })),
);

console.log('staging a pool with some troubles');
const troubles = await stageTroubles('exit status 1: no mail server');
const office = await stageOffice('core dump');
const [ofOffice, site, browser] = await Promise.all([
  startConsole({ env: office.engine.env, explain: String }),
  startConsole({ env: troubles.engine.env, explain: String }),
  startBrowser(),
]);
try {
  if (isAll) {
    await troubles.berth.registerPool({ pool: 'large' });
    const names = Array.from(
      { length: 1_000 },
      (_, at) => `ip-10-0-${at >> 8}-${at & 255}.eu-central-1.compute.internal`,
    );
    await troubles.berth.registerNodes(names.map((nodeId) => ({ pool: 'large', nodeId, capacity: { cpu: 4_000 } })));
    for (const nodeId of names.slice(40, 46)) await troubles.berth.setNodeStatus('large', nodeId, 'down');
  }
  for (const { name, view, shows, colorScheme } of isAll ? ALL : OF_DOCS) {
    const page = await browser.newPage({ viewport: { width: 1440, height: 800 }, colorScheme });
    await page.goto(`${(name === 'usage' ? ofOffice : site).url}#/${view}`);
    await page.locator(shows).first().waitFor();
    await page.locator('.loading').first().waitFor({ state: 'detached' });
    const path = join(folder, `console-${name}.png`);
    await page.screenshot({ path, fullPage: isAll || name === 'usage' });
    await page.close();
    console.log(`wrote ${path}`);
  }
} finally {
  await browser.close();
  await Promise.all([site.close(), ofOffice.close()]);
  await Promise.all([troubles.stop(), office.stop()]);
}
