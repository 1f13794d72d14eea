// SPDX-License-Identifier: Apache-2.0
import type { Page } from 'playwright-core';

/** Goes to a route without loading the page again. */
export const show = async (page: Page, route: string): Promise<void> => {
  // By way of no screen at all, so that the wait cannot be satisfied by the previous one.
  await page.evaluate('location.hash = "#/none"');
  await page.locator('h1', { hasText: 'No such screen' }).waitFor();
  await page.evaluate(`location.hash = ${JSON.stringify(route)}`);
  await page.locator('main[aria-busy=false] .screen-header').waitFor();
  await page.evaluate('new Promise(requestAnimationFrame)');
};
