// SPDX-License-Identifier: Apache-2.0
import { basename, extname } from 'node:path';

/** The file that a thread begins with: its source in development; in the bundle all are in one folder. */
export const threadEntry = (source: string): URL =>
  extname(import.meta.filename) === '.ts'
    ? new URL(source, import.meta.url)
    : new URL(`./${basename(source, '.ts')}${extname(import.meta.filename)}`, import.meta.url);
