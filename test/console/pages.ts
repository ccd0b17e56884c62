import axe from 'axe-core';
import type { BrowserContext, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';

/** Opens a view. The test fails if the page logs an error, breaks its policy, or asks another site. */
export async function openView(tabs: BrowserContext, url: string, view: string): Promise<Page> {
  const page = await tabs.newPage();
  const faults: string[] = [];
  page.on('pageerror', ({ message }) => faults.push(message));
  page.on('console', (line) => /Content Security|Trusted/.test(line.text()) && faults.push(line.text()));
  page.on('request', (asked) => asked.url().startsWith(url) || faults.push(asked.url()));
  onTestFinished(async () => {
    await page.close();
    expect(faults).toEqual([]);
  });
  await page.goto(`${url}#/${view}`);
  return page;
}

export function textOf(page: Page): Promise<string> {
  return page.evaluate('document.querySelector("main").innerText');
}

export function shows(page: Page, text: string | RegExp): Promise<void> {
  return expect.poll(() => textOf(page)).toMatch(text);
}

export function click(page: Page, name: string): Promise<void> {
  return page.getByRole('link', { name }).first().click();
}

/** Lists what axe-core finds, once its source has been evaluated in the page. */
export const FINDINGS = `axe.run().then(({ violations }) => violations.map(({ id, nodes }) => id + ': ' + nodes[0].html))`;

/** At the width of a phone and of a desk, axe-core finds nothing and the page fits. */
export async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(axe.source);
  for (const width of [360, 1280]) {
    await page.setViewportSize({ width, height: 740 });
    expect(await page.evaluate(FINDINGS)).toEqual([]);
    await expect.poll(() => page.evaluate('document.documentElement.scrollWidth')).toBe(width);
  }
}
