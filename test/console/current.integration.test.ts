import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { type RunningConsole, startConsole } from '../../lib/console/server.ts';
import { fromPackageRoot } from '../../lib/installation/root.ts';
import { isoTime, systemClock } from '../../lib/time.ts';
import type { PolicyDocument, PolicyStatement } from '../../sim/iam/policy.ts';
import { berthCommand } from '../support/command.ts';
import { startBrowser } from './browser.ts';
import { click, expectAccessible, openView, shows, textOf } from './pages.ts';
import { startRelay } from './relay.ts';
import { POOL, stageTroubles, type Troubles } from './troubles.ts';

/** The console in Chromium shows nothing as current that it does not know. The browser is in New York. */

const PHONE = { width: 360, height: 740 };

let troubles: Troubles;
let site: RunningConsole;
let browser: Browser;
let tabs: BrowserContext;
beforeAll(async () => {
  [troubles, browser] = await Promise.all([stageTroubles(), startBrowser()]);
  site = await startConsole({ env: troubles.engine.env, explain: String });
  tabs = await browser.newContext({ timezoneId: 'America/New_York' });
  await tabs.newPage();
}, 240_000);
afterAll(async () => {
  await browser?.close();
  await site?.close();
  await troubles?.stop();
}, 60_000);

const open = (view: string, { url }: { readonly url: string } = site): Promise<Page> => openView(tabs, url, view);

async function berth(line: string): Promise<string> {
  const { out, err } = await berthCommand(troubles.engine.env, line.split(' '));
  return out + err;
}

/** Presses Refresh until the page shows `text`, since an earlier test may have left its answer with the server. */
function showsRefreshed(page: Page, text: string | RegExp): Promise<void> {
  const refreshed = async (): Promise<string> => {
    await page.getByRole('button', { name: 'Refresh' }).click();
    return textOf(page);
  };
  return expect.poll(refreshed, { interval: 500 }).toMatch(text);
}

it('a separate console that loses Berth gives one notice, in view and above the last data, until it is back', async () => {
  const { env, endpoints } = troubles.engine;
  const [dynamodb, sqs] = await Promise.all([startRelay(endpoints.dynamodb), startRelay(endpoints.sqs)]);
  const relayed = { AWS_ENDPOINT_URL_DYNAMODB: dynamodb.url, AWS_ENDPOINT_URL_SQS: sqs.url };
  const command = spawn(process.execPath, [fromPackageRoot('bin/berth.mjs'), 'console'], {
    env: { ...process.env, ...env, ...relayed },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = once(command, 'exit');
  onTestFinished(async () => {
    command.kill();
    await ended;
    for (const relay of [dynamodb, sqs]) relay.close();
  });
  const [url = ''] = /http\S+/.exec(String(await once(command.stdout, 'data'))) ?? [];
  const views = [
    ['problems', /12 nodes.*Service trainer/s],
    ['groups', /game.*Drains/s],
    ['events', /no mail server/],
  ] as const;
  const pages = await Promise.all(views.map(async ([view, data]) => ({ page: await open(view, { url }), data })));
  for (const { page, data } of pages) await shows(page, data);
  const phone = pages[2]?.page as Page;
  await phone.setViewportSize(PHONE);

  for (const relay of [dynamodb, sqs]) relay.cut(true);
  for (const { page } of pages) await page.getByRole('button', { name: 'Refresh' }).click();
  await phone.evaluate('scrollTo(0, 1500)');
  for (const { page, data } of pages) {
    await shows(page, /^[\w ]+\s+Out of date: last updated [^.]+\. Berth cannot be reached\./);
    expect(await page.getByRole('alert').count()).toBe(1);
    expect(await textOf(page)).toMatch(data);
    expect(await textOf(page)).not.toMatch(/Not read|No problems/);
  }
  expect(await phone.evaluate<number>('scrollY')).toBeGreaterThan(PHONE.height);
  expect(await phone.getByRole('alert').boundingBox()).toMatchObject({ y: 0 });
  await expectAccessible(pages[0]?.page as Page);

  await troubles.berth.registerPool({ pool: 'meanwhile', shards: 1 });
  for (const relay of [dynamodb, sqs]) relay.cut(false);
  await shows(pages[0]?.page as Page, 'meanwhile');
  for (const { page } of pages) await expect.poll(() => page.getByRole('alert').count()).toBe(0);
}, 400_000);

it('does not say that all is well while Berth cannot be reached', async () => {
  const page = await open('problems');
  let unreachable = false;
  await page.route('**/api/status*', async (route) => {
    const { value, ...reading } = (await (await route.fetch()).json()) as { value: object };
    const well = { ...value, problems: [], causes: [], unread: [] };
    await route.fulfill({ json: { ...reading, value: well, unreachable } });
  });
  await showsRefreshed(page, 'All is well.');
  unreachable = true;
  await shows(page, /Berth cannot be reached.*No problems were found at the last update\./s);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
});

describe('with the permissions of a viewer', () => {
  const text = readFileSync(fromPackageRoot('docs/policies/viewer.json'), 'utf8');
  // The policy names another cluster than the engine's, so the node groups are denied.
  const viewer = JSON.parse(text.replaceAll(/\b(?:REGION|ACCOUNT)\b/g, '*')) as PolicyDocument;

  async function consoleWith(...more: PolicyStatement[]): Promise<RunningConsole> {
    const policies = [viewer, ...more.map((Statement) => ({ Statement }))];
    const session = troubles.engine.access.add({ role: 'viewer', name: 'on-call', policies });
    const env = {
      ...troubles.engine.env,
      AWS_ACCESS_KEY_ID: session.accessKeyId,
      AWS_SECRET_ACCESS_KEY: session.secretAccessKey,
      AWS_SESSION_TOKEN: session.sessionToken,
    };
    const own = await startConsole({ env, explain: String });
    onTestFinished(own.close);
    return own;
  }

  it('says that node groups and the quarantine are denied, and shows everything else', async () => {
    const own = await consoleWith();
    const page = await open('problems', own);
    await shows(page, /12 nodes.*\d services.*\d tasks.*node groups not known.*Not read: cluster us-east-1\/local/s);
    expect(await textOf(page)).not.toMatch(/\b0 (node groups|active)/);
    expect((await textOf(page)).match(/Not read/g)).toHaveLength(1);
    for (const [view, denied] of [
      ['groups', /^Node groups\s+Could not be read\..*cluster us-east-1\/local.*$/],
      ['quarantine', /Could not be read\..*not authorized to perform: sqs:receivemessage.*$/],
      ['search?q=game', /No service matches.*Node groups\s+Nothing to show, because some data could not be read/s],
    ] as const) {
      await page.goto(`${own.url}#/${view}`);
      await shows(page, denied);
    }
    for (const [view, data] of [
      ['services', /trainer/],
      [`services?pool=${POOL}&service=web`, /web#15.*Releases/s],
      [`services?pool=${POOL}&service=checkout`, /Rejections/],
      [`task?pool=${POOL}&service=mailer&task=mailer-1`, /Last log lines/],
      [`nodes?pool=${POOL}&node=node-12`, /proxy-1.*Rejections/s],
      ['events', /no mail server/],
      ['search?q=proxy-1', /proxy-1\s+running/],
    ] as const) {
      await page.goto(`${own.url}#/${view}`);
      await shows(page, data);
      await expect.poll(() => textOf(page)).not.toContain('Reading…');
      expect(await textOf(page), view).not.toMatch(/Not read|Could not be read|Warning:|Out of date/);
    }
  });

  it('shows no zero for nodes, services and queues that are denied as well', async () => {
    const Resource = ['arn:aws:dynamodb:*:*:table/Berth-Nodes', 'arn:aws:sqs:*:*:Berth-quarantine'];
    const page = await open('problems', await consoleWith({ Effect: 'Deny', Action: '*', Resource }));
    await shows(page, /nodes not known.*services not known.*tasks not known.*Not read: queue quarantine/s);
    expect(await textOf(page)).not.toMatch(/\b0 (node|service|task|accepting|running)|There are no|No messages/);
  });
});

describe('says that it no longer exists', () => {
  it('of a service that was removed', async () => {
    await troubles.berth.apply(POOL, [{ serviceId: 'brief', replicas: 0, template: { image: 'brief:1' } }]);
    const page = await open(`services?pool=${POOL}&service=brief`);
    await shows(page, /brief.*Releases/s);
    expect(await berth(`service remove brief --pool ${POOL}`)).toMatch(/remov/i);
    await showsRefreshed(page, /^Services\s+This service no longer exists, or the address is wrong\.$/);
  });

  it('of a node that was removed, and then of its pool', async () => {
    await troubles.berth.registerPool({ pool: 'brief', shards: 1 });
    await troubles.berth.registerNodes([{ pool: 'brief', nodeId: 'last', capacity: { cpu: 1000 } }]);
    const page = await open('nodes?pool=brief&node=last');
    await shows(page, 'accepts new tasks');
    await troubles.berth.removeNode('brief', 'last');
    await showsRefreshed(page, 'This node no longer exists');
    expect(await textOf(page)).not.toMatch(/accepts new tasks|Out of date/);
    await troubles.berth.removePool('brief');
    await showsRefreshed(page, /Filter\s+This pool no longer exists, or the address is wrong\.$/);
  });
});

describe('a node group', () => {
  const tick = () =>
    troubles.engine.functions
      .get('NodeScaler')
      ?.invoke({ apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime: isoTime(systemClock()) });
  const { spec } = parse(readFileSync(fromPackageRoot('deploy/kubernetes/examples/office-hours.yaml'), 'utf8'));

  beforeAll(async () => {
    troubles.eks.content.putGameServerNode({ name: 'game-office', spec });
    await tick();
  });

  it('whose cloud group is missing promises no change, like the command', async () => {
    expect(await berth('scaler status')).toMatch(/game-office.*InvalidConfig +-\n/);
    const page = await open('groups?group=game-office');
    await showsRefreshed(page, 'game-office InvalidConfig');
    expect(await textOf(page)).not.toMatch(/Next |[sS]chedul|It may now have/);
  });

  it('is shown alone by its link, although the name of another begins like it', async () => {
    const page = await open('search?q=game');
    await showsRefreshed(page, 'game-office');
    await page.getByRole('link', { name: 'game', exact: true }).click();
    await shows(page, /Only node group game\..*Drains/s);
    expect(await textOf(page)).not.toContain('game-office');
    await click(page, 'Show all');
    await shows(page, 'game-office');
  });

  it("has its schedule's name, hours and zone beside the reader's time", async () => {
    const own = { ...spec, replicas: 3, config: { nodegroup: 'gameserver' }, sessions: undefined };
    own.schedules = spec.schedules.map((schedule: object) => ({ ...schedule, replicas: 4, maxReplicas: undefined }));
    troubles.eks.content.putGameServerNode({ name: 'game', spec: own });
    await tick();
    const page = await open('groups?group=game');
    await showsRefreshed(page, 'Schedule weekdays: Mon-Fri from 08:00 to 19:00, Europe/Berlin, opens 600 s early');
    await shows(page, /becomes \d on [^.]+ America\/New_York \(\w+,? (07:50|19:00) Europe\/Berlin\)\./);
    await page.locator('summary').click();
    await shows(page, /:50:00 America\/New_York \(\w+,? 07:50 Europe\/Berlin\)\s+4\s/);
  });

  it('names the days that a schedule skips, and keeps its next change when its spec becomes invalid', async () => {
    const date = new Date(systemClock() + 3 * 86_400_000).toISOString().slice(0, 10);
    const schedules = [{ name: 'day', timezone: 'UTC', from: '08:00', to: '19:00', replicas: 4, except: [date] }];
    const valid = { replicas: 3, provider: 'eks', config: { nodegroup: 'gameserver' }, schedules };
    const put = async (own: object): Promise<void> => {
      troubles.eks.content.putGameServerNode({ name: 'game', spec: own });
      await tick();
    };
    onTestFinished(() => put(valid));
    await put(valid);
    expect(await berth('scaler timetable game')).toContain(`schedule day skips ${date}`);
    const page = await open('groups?group=game');
    await showsRefreshed(page, `Schedule day skips ${date}.`);
    await shows(page, 'A node group gets its first record within an hour.');
    await page.setViewportSize({ width: 320, height: 740 });
    expect(await page.locator('summary').evaluate((line) => line.scrollWidth - line.clientWidth)).toBe(0);
    await put({ ...valid, schedules: [{ ...schedules[0], timezone: 'Nowhere/Land' }] });
    const [, size] = /game .*InvalidSpec +(\d) at /.exec(await berth('scaler status')) ?? [];
    await showsRefreshed(page, new RegExp(`InvalidSpec.*Its scheduled size becomes ${size} on `, 's'));
  });

  it('has a legend that follows the theme', async () => {
    const page = await open('groups?group=game');
    // The legend gets another entry once the page has the timetable.
    await showsRefreshed(page, 'scheduled change');
    await expect.poll(() => page.locator('.u-legend').first().textContent()).toContain('Scheduled');
    const markers = () =>
      page.evaluate(`[...document.querySelectorAll('.u-marker')].map((one) => getComputedStyle(one).borderColor)`);
    const light = await markers();
    await page.getByRole('button', { name: 'Dark theme' }).click();
    await expect.poll(markers).not.toEqual(light);
    const dark = await markers();
    await page.reload();
    await expect.poll(markers).toEqual(dark);
  });

  it('looks paused, without its timetable', async () => {
    const page = await open('groups?group=game');
    await shows(page, 'scheduled change');
    expect(await textOf(page)).toContain('Scheduled');
    expect(await berth('scaler pause game')).toMatch(/paused/);
    await tick();
    await showsRefreshed(page, 'paused: nothing is changed');
    expect(await page.locator('h2 .badge').evaluateAll((all) => all.map(({ className }) => className))).toEqual([
      'badge warn',
    ]);
    expect(await textOf(page)).not.toMatch(/Scheduled|scheduled change/);
  });
});

describe('the events', () => {
  it('are those of the same instants in another time zone', async () => {
    const page = await open('events');
    await page.getByLabel('From').fill('2027-01-04T08:00');
    await page.getByLabel('Until').fill('2027-07-04T09:30');
    const berlin = await browser.newContext({ timezoneId: 'Europe/Berlin' });
    onTestFinished(() => berlin.close());
    const other = await openView(berlin, site.url, page.url().split('#/')[1] ?? '');
    const { searchParams } = new URL((await other.waitForRequest(/api\/events/)).url());
    const instants = ['since', 'until'].map((name) => Number(searchParams.get(name)));
    expect(instants).toEqual([Date.UTC(2027, 0, 4, 13), Date.UTC(2027, 6, 4, 13, 30)]);
    const fields = (one: Page) => Promise.all(['From', 'Until'].map((name) => one.getByLabel(name).inputValue()));
    expect(await fields(page)).toEqual(['2027-01-04T08:00', '2027-07-04T09:30']);
    expect(await fields(other)).toEqual(['2027-01-04T14:00', '2027-07-04T15:30']);
  });

  it('of a service, or of a task, are only its own', async () => {
    const placements = ['shop_web', 'shop_web2'].map((id) => ({
      taskId: id,
      serviceId: id,
      slot: 1,
      nodeId: 'node-4',
    }));
    await troubles.berth.submit({ planId: 'shop', pool: POOL, placements });
    for (const task of placements) await troubles.berth.reportTask({ ...task, pool: POOL }, { state: 'failed' });
    await expect.poll(() => berth('events --since 1h')).toMatch(/^(?=.*shop_web#1)(?=.*shop_web2#1)/s);
    const page = await open(`services?pool=${POOL}&service=shop_web`);
    await page.getByRole('link', { name: 'events', exact: true }).click();
    const ofTask = await open(`task?pool=${POOL}&service=web&task=shop_web`);
    await click(ofTask, 'its events');
    for (const one of [page, ofTask]) {
      await showsRefreshed(one, /^Events.*shop_web#1/s);
      expect(await textOf(one)).not.toContain('shop_web2');
    }
  });

  it("keep the reader's place and rows for Back", async () => {
    const page = await open('problems');
    await page.route('**/api/events*', async (route) => {
      const event = { kind: 'task-failed', level: 'warning', pool: POOL, serviceId: 'web', message: 'It failed.' };
      const events = Array.from({ length: 300 }, (_, at) => ({ ...event, id: `${at}`, at, slot: `web#${at}` }));
      const repeats = events.map(({ id }) => ({ id, times: 1 }));
      await route.fulfill({ json: { value: { events, repeats, more: false, keptDays: 1 }, ageMs: 0 } });
    });
    await click(page, 'Events');
    await page.getByRole('button', { name: 'Show more' }).click();
    const link = page.getByRole('link', { name: 'web#50', exact: true });
    await link.scrollIntoViewIfNeeded();
    const place = await page.evaluate<number>('scrollY');
    expect(place).toBeGreaterThan(5000);
    await link.click();
    await shows(page, 'Slots');
    await expect.poll(() => page.evaluate('scrollY')).toBe(0);
    await page.goBack();
    await expect.poll(() => page.evaluate('scrollY')).toBe(place);
  });
});

describe('a task', () => {
  const task = { taskId: 'tight-1', serviceId: 'tight', slot: 1, nodeId: 'small' };
  beforeAll(async () => {
    await troubles.berth.registerPool({ pool: 'tight', shards: 1 });
    await troubles.berth.registerNodes([{ pool: 'tight', nodeId: 'small', capacity: { cpu: 4000, memory: 7800 } }]);
    const placements = [
      { ...task, resources: { cpu: 3995, memory: 64 } },
      { taskId: 'loose-1', serviceId: '', nodeId: 'small' },
    ];
    await troubles.berth.submit({ planId: 'tight', pool: 'tight', placements });
  });

  it('has its exact amounts on the page of its node, and on its own, to which that links', async () => {
    const page = await open('nodes?pool=tight&node=small');
    await shows(
      page,
      /CPU 99 %\s+3.995 of 4 cores.*64 of 7,800 MiB.*3.995 cores, 64 MiB\s+tight-1.*64 MiB of 7.62 GiB/s,
    );
    await click(page, 'tight-1');
    await shows(page, /^Task\s.*CPU 3.995 cores, Memory 64 MiB/s);
  });

  it.each(['tight-1', 'loose-1'])('%s is found by its id, which a reload leaves in the search box', async (id) => {
    const page = await open('problems');
    const box = page.getByRole('searchbox', { name: 'Search' });
    await box.fill(id);
    await box.press('Enter');
    await page.reload();
    await expect.poll(() => box.inputValue()).toBe(id);
    await page.getByRole('table', { name: 'Tasks' }).getByRole('link', { name: id }).click();
    await shows(page, new RegExp(`^Task\\s.*on node small.*id\\s+${id}\\s`, 's'));
  });

  it('that was told to stop has the same state in every view', async () => {
    expect(await berth('task stop tight-1 --pool tight --yes')).toMatch(/stop/);
    for (const view of [
      'task?pool=tight&service=tight&task=tight-1',
      'services?pool=tight&service=tight&q=told',
      'nodes?pool=tight&node=small',
      'search?q=tight-1',
    ]) {
      await showsRefreshed(await open(view), /tight.1\s+assigned, told to stop/);
    }
  });
});

it("shows when a service was changed in the reader's time", async () => {
  const { definition } = await troubles.berth.serviceOverview(POOL, 'web');
  const time = new Date(definition.changedAt).toLocaleTimeString('en-GB', { timeZone: 'America/New_York' });
  await shows(await open(`services?pool=${POOL}&service=web`), new RegExp(`changed\\s+[\\w, ]+ ${time}\\n`));
});
