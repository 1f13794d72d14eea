// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the page from the checkout. The npm package and the plugin have no checkout: their build replaces
 * this module with one that contains the files (tools/package/embed-page.ts).
 */
import { buildPage, type PageAssets } from './page-build.ts';

/**
 * Returns the files of the page. They hold no data and no inline script or style, so they can be served
 * without the key and under `default-src 'self'`.
 */
export const pageAssets = async (): Promise<PageAssets> => (await buildPage()).assets;
