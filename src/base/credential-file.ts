// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';

/**
 * Reads a password, token, key or certificate without what editors and shells add: a byte order mark, UTF-16, CRLF and
 * blank lines around it. Spaces on its own lines stay, because a password may begin or end with one.
 */
export const readCredential = async (path: string): Promise<string> => {
  const lines = legacyHookDecode(await readFile(path)).split(/\r\n?|\n/);
  const hasText = (line: string): boolean => line.trim() !== '';
  return lines.slice(lines.findIndex(hasText), lines.findLastIndex(hasText) + 1).join('\n');
};

/** The same; `undefined`: the file does not exist. */
export const readOptionalCredential = (path: string): Promise<string | undefined> =>
  readCredential(path).catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? undefined : Promise.reject(error),
  );
