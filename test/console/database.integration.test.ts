import { DescribeDBInstancesCommand, RDSClient, StartDBInstanceCommand } from '@aws-sdk/client-rds';
import type { Context } from 'aws-lambda';
import { mockClient } from 'aws-sdk-client-mock';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startConsole } from '../../lib/console/server.ts';
import { berthCommand } from '../support/command.ts';
import { startBrowser } from './browser.ts';
import { stageOffice } from './office.ts';
import { click, expectAccessible, openView, shows } from './pages.ts';

/** The function of `scheduleDatabase` records what RDS answers, and the console in Chromium shows it. */

it('shows a refused start under Problems, until RDS accepts one', async () => {
  const [{ engine, stop }, browser] = await Promise.all([stageOffice('a hold'), startBrowser()]);
  onTestFinished(stop);
  const site = await startConsole({ env: engine.env, explain: String });
  onTestFinished(site.close);
  onTestFinished(() => browser.close());
  const own = { BERTH_DATABASE: 'arn:aws:rds:us-east-1:111122223333:db:shop', BERTH_RECORD_KEY: '#database/shop' };
  const quiet = { POWERTOOLS_METRICS_DISABLED: 'true', POWERTOOLS_LOG_LEVEL: 'SILENT' };
  for (const [name, value] of Object.entries({ ...engine.env, ...own, ...quiet, BERTH_GROUPS: 'workers' }))
    vi.stubEnv(name, value);
  const rds = mockClient(RDSClient);
  onTestFinished(() => rds.restore());
  const { handler } = await import('../../functions/database-switch/handler.ts');
  const sendEvent = (secondsAgo: number) => {
    const appliedAt = new Date(Date.now() - secondsAgo * 1000).toISOString();
    const detail = {
      deployment: 'Berth',
      cluster: 'us-east-1/local',
      groups: { workers: 'awake' },
      appliedAt,
    } as const;
    return handler({ detail }, { logGroupName: 'its-log' } as Context);
  };
  rds.on(DescribeDBInstancesCommand).resolves({ DBInstances: [{ DBInstanceStatus: 'stopped' }] });
  rds.on(StartDBInstanceCommand).rejects('no capacity');
  await sendEvent(90);
  expect((await berthCommand(engine.env, ['status'])).status).toBe(0);
  await sendEvent(30);
  expect(await berthCommand(engine.env, ['status'])).toMatchObject({
    status: 3,
    out: expect.stringContaining('no capacity'),
  });
  expect((await berthCommand(engine.env, ['why', 'workers'])).out.match(/no capacity/g)).toHaveLength(1);

  const page = await openView(await browser.newContext(), site.url, 'problems');
  await shows(page, /critical.*database shop is stopped.*no capacity.*tries again.*aws logs tail its-log/s);
  await click(page, 'Node group workers');
  await expect
    .poll(() => page.locator('.notice.bad').allInnerTexts())
    .toEqual([expect.stringContaining('no capacity')]);
  expect(await page.locator('h2 .badge.warn').count()).toBe(1);
  await expectAccessible(page);

  await page.evaluate("location.hash = '#/search?q=workers'");
  await shows(page, /What matches workers.*database shop is stopped.*no capacity/s);
  await expectAccessible(page);

  await click(page, 'Problems');
  await shows(page, 'aws logs tail its-log');
  rds.on(StartDBInstanceCommand).resolves({});
  await sendEvent(0);
  await shows(page, 'All is well.');
});
