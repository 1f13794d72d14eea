// SPDX-License-Identifier: Apache-2.0
// Writes the pictures in docs/images. With a folder as its argument, it writes there instead every screen of the demo,
// of `watch` and of the fixtures, at both widths and in both themes; a second argument is a pattern that selects them by name.
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { StoredRequest } from '../fixtures/console/stored-request.ts';
import { openTab, startBrowser } from '../rig/browser.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { watchInProcess } from '../rig/watch/in-process.ts';
import { ShopCluster } from '../rig/watch/shop.ts';
import { startDemoConsole } from './demo-console.ts';
import { show } from './drive.ts';
import { CROWDED_MAP } from './fixtures/maps.ts';
import { DETAIL, REPLICATED } from './fixtures/objects.ts';
import {
  approved,
  leak,
  linked,
  PHONE,
  READER,
  withGaps,
  withLongTexts,
} from './fixtures/requests.ts';
import { type FixtureViews, serveFixtures } from './fixtures/server.ts';
import { EMPTY, FULL, SCREENS, UNREADABLE, WITH_FINDINGS } from './fixtures/views.ts';

const [folder, pattern = ''] = process.argv.slice(2);
const DOCS = join(import.meta.dirname, '../../docs/images');
const DEVICES = { 1280: { viewport: { width: 1280, height: 820 } }, 390: PHONE } as const;

/** What to show, and what to press then. */
interface Scene {
  readonly route: string;
  readonly views?: FixtureViews;
  readonly press?: RegExp;
}

const save = async (page: Page, path: string, fullPage = true): Promise<void> => {
  await page.screenshot({ path, fullPage });
  console.log(path);
};

const firstLink = async (page: Page, to: string): Promise<string> =>
  (await page.locator(`main a[href^="#/${to}/"]`).first().getAttribute('href')) ?? '';

const saveScene = async (page: Page, path: string, { route, press }: Scene): Promise<void> => {
  await show(page, route);
  if (press) await page.locator('button').filter({ hasText: press }).first().click();
  await save(page, path, press === undefined);
  if (press) await page.keyboard.press('Escape');
};

const saveAll = async (
  url: string,
  scenes: Readonly<Record<string, Scene>>,
  update?: (views: FixtureViews) => void,
): Promise<void> => {
  for (const [width, device] of Object.entries(DEVICES)) {
    const { page } = await openTab(browser, url, device);
    for (const colorScheme of ['light', 'dark'] as const) {
      await page.emulateMedia({ colorScheme });
      for (const [name, scene] of Object.entries(scenes)) {
        const file = `${name}-${width}-${colorScheme}.png`;
        if (!new RegExp(pattern).test(file) || (name === 'menu' && device !== PHONE)) continue;
        update?.(scene.views ?? FULL);
        await saveScene(page, join(folder ?? '', file), scene);
      }
    }
    await page.close();
  }
};

const routesOf = async (page: Page) => {
  await show(page, '#/');
  return {
    overview: '#/',
    incident: await firstLink(page, 'incidents'),
    workload: await firstLink(page, 'workloads'),
    approvals: '#/approvals',
    map: '#/map',
    policies: '#/policies',
  };
};

const scenesOf = (prefix: string, routes: Readonly<Record<string, string>>) =>
  Object.fromEntries(
    Object.entries(routes).map(([name, route]) => [`${prefix}-${name}`, { route }]),
  );

/** @param recording none for the modelled cluster */
const ofDemo = async (...recording: readonly string[]): Promise<void> => {
  const demo = await startDemoConsole(recording);
  try {
    const { page } = await openTab(browser, demo.url, DEVICES[1280]);
    const routes = await routesOf(page);
    await show(page, routes.incident);
    if (folder === undefined) return await save(page, join(DOCS, 'console-incident.png'), false);
    await saveAll(demo.url, scenesOf(['demo', ...recording].join('-'), routes));
    if (recording.length > 0) return;
    await page.getByRole('button', { name: /^Approve/ }).click();
    await page.getByRole('button', { name: 'Confirm approval' }).click();
    await page.getByRole('link', { name: 'See the track record' }).waitFor();
    await saveAll(demo.url, scenesOf('demo-healed', routes));
  } finally {
    await demo.stop();
  }
};

const ofWatch = async (): Promise<void> => {
  let agoMs = 3_600_000;
  const shop = new ShopCluster({ ...systemClock, wallMs: () => Date.now() - agoMs });
  agoMs = 120_000;
  shop.stallRollout();
  const watch = await watchInProcess(shop);
  try {
    const { page } = await openTab(browser, watch.url, DEVICES[1280]);
    await waitFor('watch shows a fix', () => watch.printed.some((each) => each['fix']));
    await saveAll(watch.url, scenesOf('watch', await routesOf(page)));
  } finally {
    await watch.stop();
  }
};

const fixtureScenes = async (): Promise<Readonly<Record<string, Scene>>> => {
  const states = Object.entries({ full: FULL, empty: EMPTY, error: UNREADABLE });
  const pending = await linked(leak());
  const repair = await linked(new StoredRequest('replacement-approval'));
  const expired = await linked(leak().write({ phase: 'Expired', message: '' }));
  const pause = {
    value: { ...FULL.overview.pause.value!, by: ['alice: the sale has begun'] },
  };
  const paused = { ...FULL, overview: { ...FULL.overview, pause } };
  return {
    ...Object.fromEntries(
      states.flatMap(([state, views]) =>
        Object.entries(SCREENS).map(([screen, route]) => [`${state}-${screen}`, { route, views }]),
      ),
    ),
    deadlock: { route: SCREENS.incident, views: WITH_FINDINGS },
    race: { route: `${SCREENS.incident}?finding=1`, views: WITH_FINDINGS },
    primaries: {
      route: SCREENS.incident,
      views: {
        ...FULL,
        incident: { ...FULL.incident, incident: { value: { ...DETAIL, quorum: REPLICATED } } },
      },
    },
    crowded: {
      route: '#/map',
      views: { ...FULL, map: { ...FULL.map, map: { value: CROWDED_MAP } } },
    },
    menu: { route: SCREENS.overview, press: /Menu/ },
    'request-pending': pending,
    'request-long': { ...pending, views: withLongTexts(pending.views) },
    'request-gaps': { ...pending, views: withGaps(pending.views) },
    'request-reader': await linked(leak(), READER),
    'request-submitted': await linked(leak().submit('Approve', 'alice')),
    'request-healed': await linked(approved('Succeeded')),
    'request-expired': { ...expired, route: expired.route.replace(/incidents.*\?/, 'approvals?') },
    'request-scaling': await linked(new StoredRequest('scaling-approval')),
    'request-repair': repair,
    'dialog-approve': { ...pending, press: /^Approve$/ },
    'dialog-reject': { ...pending, press: /^Reject$/ },
    'dialog-repair': { ...repair, press: /^Approve$/ },
    'dialog-pause': { route: SCREENS.overview, press: /^Pause all/ },
    'dialog-resume': { route: SCREENS.overview, views: paused, press: /^Pause all/ },
  };
};

const ofFixtures = async (): Promise<void> => {
  const server = await serveFixtures(FULL);
  try {
    if (folder !== undefined)
      return await saveAll(server.url, await fixtureScenes(), server.update);
    const { route, views } = await linked(leak());
    server.update(views);
    const { page } = await openTab(browser, server.url, { ...PHONE, colorScheme: 'dark' });
    await show(page, route);
    const { y = 0, height = 0 } = (await page.locator('.request').boundingBox()) ?? {};
    await page.setViewportSize({ width: 390, height: Math.ceil(y + height + 12) });
    await save(page, join(DOCS, 'console-phone.png'), false);
  } finally {
    server.close();
  }
};

const browser = await startBrowser();
try {
  const isWanted = (name: string) => pattern === '' || pattern.includes(name);
  if (isWanted('demo')) await ofDemo();
  if (folder !== undefined) {
    for (const name of ['leak', 'rollout', 'cascade'].filter(isWanted)) await ofDemo(name);
    if (isWanted('watch')) await ofWatch();
  }
  await ofFixtures();
} finally {
  await browser.close();
}
