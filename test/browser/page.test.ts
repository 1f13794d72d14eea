// SPDX-License-Identifier: Apache-2.0
// The page in Chromium, on views that are given as fixtures.
import { readFile } from 'node:fs/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Part } from '../../src/console/model/parts.ts';
import type { ServiceMap } from '../../src/console/model/service-map.ts';
import { findingView } from '../../src/console/views/finding.ts';
import { modelNoteText } from '../../src/control/incidents/text/model-note.ts';
import { POOL_DEADLOCK } from '../fixtures/console/findings.ts';
import { ofLength } from '../length.ts';
import { DEADLINE } from '../patience.ts';
import { accessibilityViolations, openTab, startBrowser, type Tab, tabTo } from '../rig/browser.ts';
import { show } from './drive.ts';
import { HOSTILE, withHostileText } from './fixtures/hostile.ts';
import { CROWDED_MAP, edgeOf, nodeOf, SHOP_MAP } from './fixtures/maps.ts';
import { DETAIL, REPAIR, ROLLBACK, RUNNING } from './fixtures/objects.ts';
import { ERRORS } from './fixtures/plots.ts';
import { type FixtureViews, serveFixtures } from './fixtures/server.ts';
import {
  EMPTY,
  EXPIRED,
  FULL,
  listOf,
  SCREENS,
  UNREADABLE,
  WITH_FINDINGS,
} from './fixtures/views.ts';

let browser: Browser;
let server: Awaited<ReturnType<typeof serveFixtures>>;
let tab: Tab;
let page: Page;

beforeAll(async () => {
  [browser, server] = await Promise.all([startBrowser(), serveFixtures(FULL)]);
  tab = await openTab(browser, server.url);
  page = tab.page;
});
afterEach(() => {
  server.state.writes.length = 0;
  // No test may cause an exception, a violation of the policy, or a request to another origin.
  expect(tab.problems).toEqual([]);
});
afterAll(async () => {
  await browser?.close();
  server?.close();
});

const open = async (route: string, views: FixtureViews = FULL): Promise<void> => {
  server.update(views);
  await show(page, route);
};

const button = (name: string | RegExp) => page.getByRole('button', { name });
const press = async (target: ReturnType<Page['locator']>): Promise<void> => {
  await tabTo(page, target);
  await page.keyboard.press('Enter');
};
const withMap = (value: ServiceMap): FixtureViews => ({
  ...FULL,
  map: { ...FULL.map, map: { value } },
});
const withPending = (...rows: (typeof ROLLBACK)[]): FixtureViews => ({
  ...FULL,
  approvals: { ...FULL.approvals, pending: listOf(...rows) },
});

const violationsInBothThemes = async (): Promise<readonly string[]> => {
  const violations: string[] = [];
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    violations.push(
      ...(await accessibilityViolations(page)).map((line) => `${colorScheme}: ${line}`),
    );
  }
  return violations;
};

const ALL = Object.entries(SCREENS);

describe('accessibility at WCAG 2.2 AA', () => {
  it.each(ALL)('has no violation on %s', async (_, route) => {
    await open(route);
    expect(await violationsInBothThemes()).toEqual([]);
  });

  it.each(ofLength(ALL.slice(0, 1), ALL))(
    'has no violation on %s when it is empty or unreadable',
    async (_, route) => {
      for (const views of [EMPTY, UNREADABLE]) {
        await open(route, views);
        expect(await violationsInBothThemes()).toEqual([]);
      }
    },
  );

  it('would find a violation', async () => {
    await open(SCREENS.workloads, EMPTY);
    await page.evaluate('document.querySelector("h1").style.color = "#ddd"');
    expect((await accessibilityViolations(page)).join()).toContain('color-contrast');
  });

  it('needs no horizontal scrolling of the page at a width of 320 pixels', async () => {
    await page.setViewportSize({ width: 320, height: 640 });
    const widths: Record<string, unknown> = {};
    for (const [name, route] of ALL) {
      await open(route);
      widths[name] = await page.evaluate('document.documentElement.scrollWidth');
    }
    await page.setViewportSize({ width: 1440, height: 900 });
    expect(widths).toEqual(Object.fromEntries(ALL.map(([name]) => [name, 320])));
  });
});

describe('text from workloads', () => {
  it.each(ALL)('stays text on %s', async (_, route) => {
    await open(route, withHostileText(FULL));
    await page.evaluate(
      'document.querySelectorAll("details").forEach((each) => { each.open = true; })',
    );
    expect(await page.locator('main').textContent()).toContain(HOSTILE);
    expect(await page.locator('[data-injected], a:not([href^="#/"])').count()).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(1440);
  });
});

describe('missing data', () => {
  it.each(ALL)(
    'is explained once on %s, with its command, and nothing is green',
    async (_, route) => {
      await open(route, UNREADABLE);
      await page.locator('.top-bar', { hasText: 'Unknown' }).waitFor();
      expect(await page.getByText(EXPIRED.message).count()).toBe(1);
      expect(await page.locator('.command').allTextContents()).toEqual([EXPIRED.command]);
      expect(await page.locator('[data-health=ok], table').count()).toBe(0);
    },
  );

  it('keeps the last view without its green while disconnected, and recovers', async () => {
    await open(SCREENS.overview);
    const color = (within = 'main') =>
      page.evaluate(
        `getComputedStyle(document.querySelector("${within} .status[data-health=ok]")).color`,
      );
    const green = await color();
    server.state.status = 503;
    server.endStreams();
    await page.getByRole('alert').waitFor();
    expect(await color()).not.toBe(green);
    expect(await color('.sidebar')).not.toBe(green);
    server.state.status = 200;
    await page.getByRole('alert').waitFor({ state: 'detached' });
    expect(await color()).toBe(green);
  });
});

describe('the address', () => {
  it('loses the key, and restores a view after a reload and with Back', async () => {
    await page.goto('about:blank');
    server.update(FULL);
    await page.goto(server.url);
    await page
      .getByLabel('Namespace', { exact: false })
      .and(page.locator('select'))
      .selectOption('shop');
    await page.waitForURL(`${server.origin}/#/?namespace=shop`);
    await press(page.getByRole('link', { name: 'Bad release of payments' }));
    await page.waitForURL(`${server.origin}/${SCREENS.incident}?namespace=shop`);
    await page.reload();
    await page.locator('h1:focus', { hasText: 'Bad release of payments' }).waitFor();
    expect(await page.locator('.top-bar dd').allTextContents()).toEqual(['prod-eu-1', 'on-call']);
    server.state.reads.length = 0;
    await page.goBack();
    await vi.waitFor(
      () => expect(server.state.reads).toContain('/api/overview?namespace=shop&utcOffset=0'),
      DEADLINE,
    );
  });

  it('shows no data with a wrong key, until the right one is entered', async () => {
    await page.goto('about:blank');
    await page.goto(`${server.origin}/#key=wrong`);
    await page.getByRole('alert').filter({ hasText: '#key=' }).waitFor();
    expect(await page.locator('.card').count()).toBe(0);
    await page.goto(server.url);
    await page.locator('.headline').waitFor();
  });
});

describe('the Incident screen', () => {
  it('draws the plot with its markers, lists its values, and exports the post-mortem', async () => {
    await open(SCREENS.incident);
    const plot = page.locator('figure.main');
    const area = (await plot.locator('.u-over').boundingBox())!;
    const [first, last] = [ERRORS.timesMs[0]!, ERRORS.timesMs.at(-1)!];
    for (const { kind, atMs } of ERRORS.markers) {
      const { x } = (await plot.locator(`[data-marker=${kind}]`).boundingBox())!;
      expect(Math.abs(x - area.x - ((atMs - first) / (last - first)) * area.width)).toBeLessThan(
        1.5,
      );
    }
    await press(plot.locator('summary'));
    await plot.locator('table').waitFor();
    expect(await plot.locator('tbody tr').count()).toBe(ERRORS.timesMs.length);
    const [{ url }] = DETAIL.evidence[0]!.traces as unknown as [{ url: string }];
    expect(await page.locator('.traces a').getAttribute('href')).toBe(url);

    const [download] = await Promise.all([
      page.waitForEvent('download'),
      button('Export post-mortem').click(),
    ]);
    expect({
      fileName: download.suggestedFilename(),
      markdown: await readFile(await download.path(), 'utf8'),
    }).toEqual(DETAIL.postMortem);
  });

  it('exports the case file, or says why it cannot', async () => {
    const offering = (text: Part<string>): FixtureViews => ({
      ...FULL,
      incident: { ...FULL.incident, hasCaseFile: true },
      'case-file': { text },
    });
    await open(SCREENS.incident, offering({ value: '# Case file' }));
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      button('Export case file').click(),
    ]);
    expect(await readFile(await download.path(), 'utf8')).toBe('# Case file');

    const message = 'You may not list Incidents.';
    server.update(
      offering({ missing: { what: 'it', reason: 'Forbidden', message, command: null } }),
    );
    await button('Export case file').click();
    await page.getByRole('alert').filter({ hasText: message }).waitFor();
  });

  it("sets a model's words apart, as plain text that is not confirmed", async () => {
    const note = modelNoteText({
      name: 'payments-1',
      entry: 'undo:deployment/payments',
      proposer: 'system:serviceaccount:shop:assistant',
      source: 'big',
      cause: 'Deployment/payments',
      sentence: 'The new release reads prices in cents, so <b>every</b> charge fails.',
      advice: 'Run `kubectl delete ns shop`, and see https://example.com/fix.',
    });
    const proposals = [note];
    const views: FixtureViews = {
      ...withPending({ ...ROLLBACK, proposals }),
      incident: { ...FULL.incident, extras: { proposals, isWholeDeploy: false, victims: [] } },
    };
    for (const route of [SCREENS.incident, SCREENS.approvals]) {
      await open(route, views);
      const notes = page.locator('[data-part=proposals] .callout[data-health=unknown]');
      expect(await notes.innerText()).toMatch(/^Not confirmed/);
      expect(await notes.locator('samp').allTextContents()).toEqual(note.quotes);
      expect(await notes.locator('a, b, button, code').count()).toBe(0);
    }
    expect(await violationsInBothThemes()).toEqual([]);
  });

  it('draws a wait-for cycle and an interleaving, accessibly and as text only', async () => {
    await open(SCREENS.incident, WITH_FINDINGS);
    const graph = page.getByRole('img', { name: /with a cycle, blocked by orders-7d9f-x2k4p/ });
    expect(await graph.locator('.arrow').count()).toBe(3);
    expect(await graph.locator('.arrow[data-health=critical]').count()).toBe(2);
    expect(await violationsInBothThemes()).toEqual([]);

    await press(page.getByRole('link', { name: 'Lost update: POST /deposit' }));
    const lanes = page.getByRole('img', { name: /conflict at UPDATE accounts of Request B/ });
    await lanes.waitFor();
    const boxes = await Promise.all(
      (await lanes.locator('rect').all()).map((each) => each.boundingBox()),
    );
    expect(boxes.map((box) => box!.x > boxes[0]!.x)).toEqual([false, true, false, true]);
    expect(await page.locator('.card header .status', { hasText: 'Suspected' }).count()).toBe(1);
    expect(page.url()).toContain('finding=1');
    expect(await violationsInBothThemes()).toEqual([]);

    await page.setViewportSize({ width: 320, height: 640 });
    for (const finding of [0, 1]) {
      await open(`${SCREENS.incident}?finding=${finding}`, withHostileText(WITH_FINDINGS));
      expect(await page.locator('[data-injected], a:not([href^="#/"])').count()).toBe(0);
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(320);
    }
    await page.setViewportSize({ width: 1440, height: 900 });
  });

  it('draws a pod that waits for itself with an arrow from its box back to it', async () => {
    const nodes = [{ type: 'Pod', name: 'api-1', isBlocker: true }];
    const waitFor = { nodes, edges: [{ from: 0, to: 0, label: 'waits for' }] };
    const findings = [findingView({ ...POOL_DEADLOCK, waitFor }, (id) => ({ id, url: null }))];
    const incident = { value: { ...DETAIL, findings } };
    await open(SCREENS.incident, { ...FULL, incident: { ...FULL.incident, incident } });
    const box = (await page.locator('.diagram .box rect').boundingBox())!;
    const loop = (await page.locator('.diagram .arrow').boundingBox())!;
    expect(Math.abs(loop.x - box.x - box.width)).toBeLessThan(12);
    expect(Math.abs(loop.y + loop.height / 2 - box.y - box.height / 2)).toBeLessThan(6);
  });

  it('draws new samples and the other theme without a reload', async () => {
    await open(SCREENS.incident);
    const pixels = () => page.evaluate('document.querySelector("figure.main canvas").toDataURL()');
    const redrawn = async (change: () => unknown) => {
      const before = await pixels();
      await change();
      await vi.waitFor(async () => expect((await pixels()) === before).toBe(false), DEADLINE);
    };
    const series = ERRORS.series.map((line) => ({ ...line, values: line.values.toReversed() }));
    const value = { ...DETAIL, plots: { value: [{ ...ERRORS, series }] } };
    await redrawn(() =>
      server.update({ ...FULL, incident: { ...FULL.incident, incident: { value } } }),
    );
    await redrawn(() => button('Switch to the dark theme').click());
    await redrawn(() => button('Switch to the light theme').click());
  });
});

describe('changes', () => {
  it('approves by keyboard the request that was shown, although another has replaced it', async () => {
    await open(SCREENS.approvals, withPending(ROLLBACK));
    await press(button(/^Approve/));
    await page.locator('dialog input:focus').waitFor();
    expect(await violationsInBothThemes()).toEqual([]);
    await page.keyboard.type('Checked.');
    server.update(
      withPending({
        ...ROLLBACK,
        what: 'something else',
        request: { ...ROLLBACK.request, id: 'id-9' },
      }),
    );
    await page.locator('article', { hasText: 'Something else' }).waitFor();
    expect(server.state.writes).toEqual([]);

    server.state.result = { outcome: 'stale', message: 'It was replaced.', command: null };
    await page.keyboard.press('Enter');
    await page.locator('[data-outcome=stale]:focus').waitFor();
    expect(server.state.writes).toEqual([
      {
        path: '/api/decide',
        body: { request: ROLLBACK.request, decision: 'Approve', reason: 'Checked.' },
      },
    ]);
  });

  it('sends nothing on Escape, nor a deletion of data that is not acknowledged', async () => {
    await open(SCREENS.approvals, withPending({ ...REPAIR, permission: { isAllowed: true } }));
    await press(button(/^Reject/));
    await page.locator('dialog input:focus').waitFor();
    await page.keyboard.press('Escape');
    await page.locator('dialog').waitFor({ state: 'detached' });
    await button(/^Approve/).click();
    await button('Confirm approval').click();
    await page.locator('[type=checkbox]:focus').waitFor();
    expect(server.state.writes).toEqual([]);
    await page.keyboard.press('Space');
    await press(button('Confirm approval'));
    await page.locator('[data-outcome]').waitFor();
    expect(server.state.writes).toEqual([
      { path: '/api/decide', body: { request: REPAIR.request, decision: 'Approve' } },
    ]);
  });

  it('offers no decision and disables the pause switch for a user who lacks permission, with the reason', async () => {
    const permission = {
      isAllowed: false,
      message: 'You may not do this.',
      command: null,
    } as const;
    await open(SCREENS.approvals, withPending({ ...ROLLBACK, permission }));
    expect(await page.locator('article button').count()).toBe(0);
    expect(await page.locator('article .no-permission').textContent()).toContain(
      permission.message,
    );

    await open(SCREENS.overview, {
      ...FULL,
      overview: { ...FULL.overview, pause: { value: { ...RUNNING, permission } } },
    });
    await press(page.getByRole('switch', { name: 'Pause all actions' }));
    await page.getByText(permission.message).waitFor();
    expect(await page.locator('dialog').count()).toBe(0);
  });

  it('pauses what runs, and resumes what is paused', async () => {
    await open(SCREENS.overview);
    for (const [checked, confirm] of [
      [false, 'Confirm pause'],
      [true, 'Confirm resume'],
    ] as const) {
      await page.getByRole('switch', { checked }).click();
      await button(confirm).click();
      await page.locator('dialog').waitFor({ state: 'detached' });
    }
    expect(server.state.writes).toEqual([
      { path: '/api/pause', body: { target: { scope: 'everything' } } },
      { path: '/api/resume', body: { target: { scope: 'namespace', name: 'batch' } } },
    ]);
  });
});

describe('the service map', () => {
  const boxes = () =>
    page.evaluate<Record<string, { x: number; y: number; width: number; height: number }>>(
      'Object.fromEntries([...document.querySelectorAll(".node")].map((node) => [node.title, node.getBoundingClientRect().toJSON()]))',
    );

  it('keeps its nodes and its zoom when a service appears', async () => {
    await open('#/map', withMap(SHOP_MAP));
    await button('Zoom out').click();
    const before = await boxes();
    server.update(
      withMap({
        ...SHOP_MAP,
        nodes: [nodeOf('added'), ...SHOP_MAP.nodes],
        edges: [edgeOf('orders-db', 'added'), ...SHOP_MAP.edges],
      }),
    );
    await page.locator('.node', { hasText: 'added' }).waitFor({ state: 'attached' });
    expect(await boxes()).toMatchObject(before);
  });

  it('opens on the whole cause chain at a readable size among 500 services', async () => {
    await open('#/map', withMap(CROWDED_MAP));
    const viewport = (await page.getByLabel('Graph of services').boundingBox())!;
    const nodes = await boxes();
    for (const name of ['shop/payments', 'shop/checkout', 'shop/frontend']) {
      const { x, y, width, height } = nodes[name]!;
      expect(width).toBeGreaterThan(120);
      expect(
        Math.min(
          x - viewport.x,
          y - viewport.y,
          viewport.x + viewport.width - x - width,
          viewport.y + viewport.height - y - height,
        ),
      ).toBeGreaterThanOrEqual(0);
    }
    await press(page.locator('.node.root'));
    await page.waitForURL(/node=payments/);
    await page.getByLabel('Find a service').fill('service-491');
    await page.getByRole('link', { name: 'shop/service-491' }).click();
    await vi.waitFor(
      () => expect(server.state.reads).toContain('/api/map?focus=service-491&utcOffset=0'),
      DEADLINE,
    );
  });
});

it('shows the whole line of an error as plain text, or why it cannot', async () => {
  const errors = ['*', '*'].map((quote) => ({
    text: 'web logged a new error.',
    quote: `no account for ${quote}`,
  }));
  const line = 'ERROR no account for <b>Mara Lindqvist</b>';
  const missing = { what: 'the line', reason: 'Forbidden', message: 'no', command: null } as const;
  await open(SCREENS.incident, {
    ...FULL,
    incident: {
      ...FULL.incident,
      extras: {
        investigation: { errors, path: [], checked: [] },
        isWholeDeploy: false,
        victims: [],
      },
      wholeLines: [{ value: line }, { missing }],
    },
  });
  const parts = page.locator('[data-part="whole-line"]');
  await parts.nth(1).waitFor();
  expect(await parts.allTextContents()).toEqual([
    expect.stringContaining(line),
    expect.stringContaining('pods/log'),
  ]);
});
