// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the files of `demo` and `watch` from the checkout. The npm package and the plugin have no checkout: their build replaces
 * this module with one that contains the files (tools/package/embed-demo.ts).
 */
import { readFile } from 'node:fs/promises';

/** @param path below the project's folder */
export const bundledFile = (path: string): Promise<Uint8Array> =>
  readFile(new URL(`../../../${path}`, import.meta.url));
