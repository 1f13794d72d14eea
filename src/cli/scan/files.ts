// SPDX-License-Identifier: Apache-2.0

import { stat } from 'node:fs/promises';
import { gunzipSync } from 'node:zlib';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { EXIT, Failure } from '../exit.ts';
import { bytesOf, filesOf } from '../verify/documents.ts';
import type { KubectlError } from './kubectl-lines.ts';
import { expectFreeMemory, TooLarge } from './memory.ts';
import { logKeyOf, readLogFile } from './saved-logs.ts';
import { SavedObjects } from './saved-objects.ts';
import { HOW_TO_SAVE, parseSaved } from './saved-text.ts';

const SAVED = /(?:\.(?:ya?ml|(?:nd)?jsonl?)|\blogs\.txt)(?:\.gz)?$|\.log$/i;
/** Close to the longest string of Node.js. */
const MAX_BYTES = 500 * 2 ** 20;
const TOO_LARGE = 'it is larger than 500 MiB; save one namespace or kind in each file';

const shownName = (file: string): string => (file === '-' ? 'standard input' : file);

const textOf = async (file: string): Promise<string> => {
  const size = await stat(file).then(
    (found) => found.size,
    () => 0,
  );
  const saved = size > MAX_BYTES ? undefined : await bytesOf(file);
  try {
    if (saved === undefined || saved.length > MAX_BYTES) throw new RangeError(TOO_LARGE);
    const isPacked = saved[0] === 0x1f && saved[1] === 0x8b;
    const bytes = isPacked ? gunzipSync(saved, { maxOutputLength: MAX_BYTES }) : saved;
    if (
      bytes.toString('latin1', 257, 262) === 'ustar' ||
      bytes.toString('hex', 0, 4) === '504b0304'
    )
      throw new Error('it is an archive; unpack it, and give the directory');
    expectFreeMemory(bytes.length);
    return legacyHookDecode(bytes);
  } catch (error) {
    if (error instanceof TooLarge) throw error;
    throw new Failure(
      EXIT.usage,
      `${shownName(file)} cannot be read: ${error instanceof RangeError ? TOO_LARGE : (error as Error).message}`,
    );
  }
};

/**
 * Reads files and directories. A directory may have other files too, so one that cannot be parsed is only reported.
 * @throws Failure if a path has no objects, as the output of a command that failed
 */
export const readSaved = async (
  paths: readonly string[],
  namespace: string | undefined,
  progress: (text: string) => void,
) => {
  const saved = new SavedObjects(namespace);
  const faults: string[] = [];
  const errors: KubectlError[] = [];
  const read = async (file: string): Promise<boolean> => {
    progress(`Reading ${shownName(file)}`);
    const { documents, logs, errors: own } = parseSaved(shownName(file), await textOf(file));
    errors.push(...own);
    const before = saved.count;
    saved.add(documents);
    for (const [key, log] of logs) saved.logs.set(key, async () => log);
    return (
      saved.count > before || logs.size > 0 || documents.some((each) => 'items' in Object(each))
    );
  };
  for (const path of paths) {
    let hasObjects = false;
    const { logs = [], others = [] } = Object.groupBy(await filesOf(path, SAVED), (file) =>
      file !== path && /\.log$/i.test(file) ? 'logs' : 'others',
    );
    for (const file of logs) saved.logs.set(logKeyOf(file) ?? file, () => readLogFile(file));
    for (const file of others) {
      const isUsed = await read(file).catch((error: unknown) => {
        if (error instanceof TooLarge)
          throw new Failure(EXIT.usage, `${shownName(file)} cannot be read: ${error.message}`);
        if (file === path || !(error instanceof Failure)) throw error;
        faults.push(error.message);
        return false;
      });
      hasObjects ||= isUsed;
    }
    if (!hasObjects)
      throw new Failure(
        EXIT.usage,
        faults.at(-1) ??
          `no Kubernetes objects found in ${shownName(path)}: ${errors.at(-1)?.text ?? HOW_TO_SAVE}`,
      );
  }
  return { saved, faults, errors };
};
