// SPDX-License-Identifier: Apache-2.0
// Writes the pictures in docs/images. With a folder as its argument, it writes there instead every screen of the demo
// and of the fixtures, at both widths and in both themes; a second argument is a pattern that selects them by name.
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { StoredRequest } from '../fixtures/console/stored-request.ts';
import { openTab, startBrowser } from '../rig/browser.ts';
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
const DEVICES = { 1440: {}, 390: PHONE } as const;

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

/** @param recording none for the modelled cluster */
const ofDemo = async (...recording: readonly string[]): Promise<void> => {
  const demo = await startDemoConsole(recording);
  try {
    const { page } = await openTab(browser, demo.url, { viewport: { width: 1280, height: 820 } });
    await show(page, '#/');
    const routes = {
      overview: '#/',
      incident: await firstLink(page, 'incidents'),
      workload: await firstLink(page, 'workloads'),
      map: '#/map',
      policies: '#/policies',
    };
    const scenes = Object.entries(routes).map(([screen, route]) => [
      ['demo', ...recording, screen].join('-'),
      { route },
    ]);
    if (folder !== undefined) return await saveAll(demo.url, Object.fromEntries(scenes));
    await show(page, routes.incident);
    await save(page, join(DOCS, 'console-incident.png'), false);
  } finally {
    await demo.stop();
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
  if (pattern === '' || pattern.includes('demo')) {
    await ofDemo();
    if (folder !== undefined) for (const name of ['leak', 'rollout', 'cascade']) await ofDemo(name);
  }
  await ofFixtures();
} finally {
  await browser.close();
}
