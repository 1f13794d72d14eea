// SPDX-License-Identifier: Apache-2.0
// From the link in a notification to a decision, on a phone.
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { StoredRequest } from '../fixtures/console/stored-request.ts';
import { IS_LONG, ofLength } from '../length.ts';
import { accessibilityViolations, openTab, startBrowser, type Tab } from '../rig/browser.ts';
import { show } from './drive.ts';
import {
  approved,
  leak,
  linked,
  PHONE,
  READER,
  withGaps,
  withLongTexts,
} from './fixtures/requests.ts';
import { serveFixtures } from './fixtures/server.ts';
import { FULL, SCREENS } from './fixtures/views.ts';

let browser: Browser;
let server: Awaited<ReturnType<typeof serveFixtures>>;
let tab: Tab;
let page: Page;

beforeAll(async () => {
  [browser, server] = await Promise.all([startBrowser(), serveFixtures(FULL)]);
  tab = await openTab(browser, server.url, { ...PHONE, timezoneId: 'Asia/Kolkata' });
  page = tab.page;
});
afterEach(() => {
  server.state.writes.length = 0;
  expect(tab.problems).toEqual([]);
});
afterAll(async () => {
  await browser?.close();
  server?.close();
});

const open = async ({ route, views }: Awaited<ReturnType<typeof linked>>): Promise<void> => {
  server.update(views);
  await show(page, route);
};
const button = (name: string | RegExp) => page.getByRole('button', { name });

/** On which screen, from 1, the lowest element of each selector ends. */
const screensOf = (selectors: readonly string[]) =>
  page.evaluate<readonly number[]>(`${JSON.stringify(selectors)}.map((selector) => Math.max(
    ...[...document.querySelectorAll(selector)].map((each) =>
      Math.ceil((each.getBoundingClientRect().bottom + scrollY) / ${PHONE.viewport.height}))))`);

const expectWithinTwoScreens = async (...more: readonly string[]): Promise<void> => {
  const selectors = ['.cause', '.deadline', '.effect', '.decision button', ...more];
  for (const [index, screen] of (await screensOf(selectors)).entries())
    expect([1, 2], selectors[index]).toContain(screen);
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(390);
};

it('has the harm and the cause on the first screen, and the effect and the warnings before the buttons', async () => {
  const { route, views } = await linked(leak());
  for (const each of [views, withLongTexts(views)]) {
    await open({ route, views: each });
    await expectWithinTwoScreens('figure.main canvas');
    expect(await screensOf(['.harm', '.cause', '.deadline'])).toEqual([1, 1, 1]);
  }
  const tops: number[] = [];
  for (const each of ['.effect', '.warnings', '.decision'])
    tops.push((await page.locator(`.request ${each}`).boundingBox())?.y ?? Number.NaN);
  expect(tops).toEqual(tops.toSorted((a, b) => a - b));
  expect(await accessibilityViolations(page)).toEqual([]);
  // What the card cuts off can be opened, and the dialog has every warning in full.
  await button('More of the warnings').tap();
  await button('Less of the warnings').waitFor();
  await button(/^Approve/).tap();
  expect(await page.locator('dialog .callout li').allTextContents()).toEqual(
    withLongTexts(views).incident.incident.value?.approvals[0]?.warnings,
  );
  await button('Cancel').tap();

  const others = ['rollback-approval', 'scaling-approval', 'replacement-approval'] as const;
  for (const name of others.slice(ofLength(2, 0))) {
    await open(await linked(new StoredRequest(name)));
    await expectWithinTwoScreens();
  }
  expect(server.state.writes).toEqual([]);
  expect(server.state.reads.at(-1)).toContain('utcOffset=330');
});

it('keeps the buttons on two screens when data is missing, and says so above them', async () => {
  const { route, views } = await linked(leak());
  await open({ route, views: withGaps(withLongTexts(views)) });
  await page.locator('.gap-notice').waitFor();
  await expectWithinTwoScreens();
  expect(await screensOf(['.gap-notice'])).toEqual([1]);
  expect(await page.locator('.gaps .callout:visible').count()).toBe(2);
});

it('follows a decision on the same screen', async () => {
  const stored = leak();
  const { route, views } = await linked(stored);
  await open({ route: route.split('?')[0]!, views });
  await button(/^Approve/).tap();
  await page.locator('dialog h2:focus').waitFor();
  await button('Confirm approval').tap();
  await page.locator('[data-outcome=done]').waitFor();
  const { kind, namespace, name, uid, id } = stored.request;
  expect(server.state.writes).toEqual([
    {
      path: '/api/decide',
      body: { request: { kind, namespace, name, uid, id }, decision: 'Approve' },
    },
  ]);
  await page.waitForURL(`${server.origin}/${route}`);

  for (const [next, shown] of [
    [leak().submit('Approve', 'alice'), '[data-request-state=submitted]'],
    [approved('Verifying'), '[data-request-state=approved][data-health=warning]'],
    [approved('Succeeded'), '[data-request-state=approved][data-health=ok]'],
  ] as const) {
    server.update((await linked(next)).views);
    await page.locator(shown, { hasText: 'alice' }).waitFor();
    expect(await page.locator('.decision').count()).toBe(0);
  }
  expect(await screensOf(['[data-request-state]'])).toEqual([1]);
  if (IS_LONG) expect(await accessibilityViolations(page)).toEqual([]);
});

it('says why a reader has no buttons', async () => {
  await open(await linked(leak(), READER));
  expect(await button(/^(Approve|Reject)/).count()).toBe(0);
  expect(await page.locator('.no-permission').textContent()).toContain('User bob may not');
});

it('has a menu, controls that a thumb can hit, and no table that scrolls sideways', async () => {
  const SMALL = `[...document.querySelectorAll('button, .button, select, summary, nav a')]
    .filter((each) => each.checkVisibility() && !each.matches('.skip, .clamp > *'))
    .filter((each) => Math.min(each.offsetWidth, each.offsetHeight) < 40)
    .concat([...document.querySelectorAll('.scroller')]
      .filter((each) => each.scrollWidth > each.clientWidth))
    .map((each) => each.outerHTML)`;
  for (const route of ['#/incidents', SCREENS.incident, SCREENS.policies, SCREENS.quorum]) {
    await open({ route, views: FULL });
    expect(await page.evaluate(SMALL), route).toEqual([]);
    expect(await page.locator('main').textContent()).not.toContain('`');
  }
  expect((await page.locator('main').boundingBox())?.y).toBeLessThanOrEqual(48);
  await button('Menu').tap();
  expect(await page.evaluate(SMALL)).toEqual([]);
  await page.getByRole('link', { name: 'Workloads' }).tap();
  await page.locator('h1', { hasText: 'Workloads' }).waitFor();
  await page.locator('.sidebar').waitFor({ state: 'hidden' });
});
