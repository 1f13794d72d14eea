// SPDX-License-Identifier: Apache-2.0
// Headless Chromium for tests of the console.
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { PATIENCE_MS } from '../patience.ts';
import { ensureChromium } from './toolchain/chromium.ts';

/** Starts the browser; the caller closes it. Throws, with what to install, where there is none. */
export const startBrowser = async (): Promise<Browser> =>
  chromium.launch({
    executablePath: await ensureChromium(),
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-sync'],
    timeout: PATIENCE_MS,
  });

/** An open page. */
export interface Tab {
  readonly page: Page;
  /** Uncaught exceptions, violations of the Content Security Policy, and requests to other origins. */
  readonly problems: readonly string[];
}

/** Opens a URL with storage of its own. A request to another origin is not sent. */
export const openTab = async (
  browser: Browser,
  url: string,
  options: BrowserContextOptions = {},
): Promise<Tab> => {
  const page = await browser.newPage({
    viewport: { width: 1440, height: 900 },
    locale: 'en-US',
    timezoneId: 'UTC',
    ...options,
  });
  page.setDefaultTimeout(PATIENCE_MS);
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(`uncaught: ${error.stack}`));
  page.on('console', (message) => {
    if (message.text().includes('Content Security Policy')) problems.push(message.text());
  });
  const { origin } = new URL(url);
  await page.route(
    (target) => target.origin !== origin,
    (route) => {
      problems.push(`request to ${route.request().url()}`);
      return route.abort();
    },
  );
  await page.goto(url);
  return { page, problems };
};

const AXE = fileURLToPath(import.meta.resolve('axe-core/axe.min.js'));
const WCAG_22_AA = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa'];

/**
 * Runs axe at WCAG 2.2 AA on what the page shows now, and returns one line for each violation.
 * @param rules run only these
 */
export const accessibilityViolations = async (
  page: Page,
  rules?: readonly string[],
): Promise<readonly string[]> => {
  // Scripts are strings, because the tests are compiled without the types of the DOM.
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(await readFile(AXE, 'utf8'));
  const runOnly = rules ? { type: 'rule', values: rules } : { type: 'tag', values: WCAG_22_AA };
  const options = JSON.stringify({ runOnly, resultTypes: ['violations'], preload: false });
  return page.evaluate(`axe.run(${options}).then(({ violations }) => violations.flatMap(
    ({ id, nodes }) => nodes.map((node) => [id, node.html, node.failureSummary].join(': '))))`);
};

/** Presses Tab until the element has the focus; throws if the keyboard cannot reach it. */
export const tabTo = async (page: Page, target: ReturnType<Page['locator']>): Promise<void> => {
  await target.waitFor();
  const focused = target.and(page.locator(':focus'));
  for (let presses = 0; presses < 200; presses++) {
    if ((await focused.count()) > 0) return;
    await page.keyboard.press('Tab');
  }
  throw new Error(`Tab does not reach ${target}`);
};
