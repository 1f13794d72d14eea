// SPDX-License-Identifier: Apache-2.0
// The page on a replayed recording and on the modelled cluster, served by the bundled plugin.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { IS_LONG } from '../length.ts';
import { accessibilityViolations, openTab, startBrowser, tabTo } from '../rig/browser.ts';
import { installPlugin } from '../rig/operator/bundle-operator.ts';
import { startDemoConsole } from './demo-console.ts';

let folder: string;
let browser: Browser;
let demo: Awaited<ReturnType<typeof startDemoConsole>>;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'homeostat-page-'));
  const script = join(folder, 'plugin.cjs');
  await installPlugin(script);
  demo = await startDemoConsole(
    ['rollout', '--trace-url', 'https://traces.example/{traceId}'],
    script,
  );
  browser = await startBrowser();
});
afterAll(async () => {
  await Promise.all([browser?.close(), demo?.stop()]);
  await rm(folder, { recursive: true, force: true });
});

it('shows a bad release from its onset to its root cause, by keyboard and at any time', async () => {
  const { page, problems } = await openTab(browser, demo.url, { colorScheme: 'dark' });
  const incident = page.locator('main a[href^="#/incidents/"]').first();
  await incident.waitFor();

  await tabTo(page, page.getByRole('slider'));
  await page.keyboard.press('Home');
  await incident.waitFor({ state: 'detached' });
  await page.waitForURL(/at=\d+/);
  const next = page.getByRole('button', { name: 'Next event' });
  await next.press('Enter');
  await tabTo(page, incident);
  await page.keyboard.press('Enter');
  await page.locator('figure.main [data-marker=onset]').waitFor();

  await page.getByRole('slider').press('End');
  await page.locator('figure.main [data-marker=action]').waitFor();
  expect(await page.locator('.traces a').first().getAttribute('href')).toMatch(
    /^https:\/\/traces\.example\/[0-9a-f]{32}$/,
  );
  expect(await accessibilityViolations(page)).toEqual([]);
  const workload = await page.locator('main .facts a.name').first().textContent();

  await page.getByRole('navigation').getByRole('link', { name: 'Service map' }).click();
  expect(await page.locator('.node.root').getAttribute('title')).toBe(workload);
  expect(await page.locator('.edge-label[data-health=critical]').count()).toBeGreaterThan(0);
  expect(problems).toEqual([]);
});

it.runIf(IS_LONG)('serves all recordings at once', async () => {
  const { url, stop } = await startDemoConsole(['all'], join(folder, 'plugin.cjs'));
  onTestFinished(stop);
  const { page } = await openTab(browser, url);
  for (const name of ['leak', 'rollout', 'cascade'])
    await page.locator(`option[value=${name}]`).first().waitFor({ state: 'attached' });
});

it.runIf(IS_LONG)('lets a visitor undo a bad deploy on the modelled cluster', async () => {
  const { url, stop } = await startDemoConsole([], join(folder, 'plugin.cjs'));
  onTestFinished(stop);
  const { page, problems } = await openTab(browser, url);
  await page.getByRole('link', { name: /^Review/ }).click();
  await page.locator('.fields tr', { hasText: /web:1.2.0.*web:1.1.0/ }).waitFor();
  await page.getByRole('button', { name: /^Approve/ }).click();
  await page.getByRole('button', { name: 'Confirm approval' }).click();
  await page.locator('[data-request-state=approved]').waitFor();
  await page.getByRole('navigation').getByRole('link', { name: 'Workloads' }).click();
  await page.locator('tr', { hasText: /shop\/web.*3\/3.*1\.1\.0/ }).waitFor();
  await page.getByRole('link', { name: 'See the track record' }).click();
  await page.getByText('1 of 1 Incident').waitFor();
  expect(problems).toEqual([]);
});
