// SPDX-License-Identifier: Apache-2.0
import { constants } from 'node:buffer';
import { gunzipSync } from 'node:zlib';
import { decodeText } from '../../base/domain/decode-text.ts';
import { EXIT, Failure } from '../exit.ts';
import { bytesOf, filesOf } from '../verify/documents.ts';
import { SavedObjects } from './saved-objects.ts';
import { HOW_TO_SAVE, parseSaved } from './saved-text.ts';

const SAVED = /(?:\.(?:ya?ml|(?:nd)?jsonl?)|\blogs\.txt)(?:\.gz)?$/i;

const shownName = (file: string): string => (file === '-' ? 'standard input' : file);

const textOf = async (file: string): Promise<string> => {
  const saved = await bytesOf(file);
  try {
    const isPacked = saved[0] === 0x1f && saved[1] === 0x8b;
    const bytes = isPacked
      ? gunzipSync(saved, { maxOutputLength: constants.MAX_STRING_LENGTH })
      : saved;
    if (
      bytes.toString('latin1', 257, 262) === 'ustar' ||
      bytes.toString('hex', 0, 4) === '504b0304'
    )
      throw new Error('it is an archive; unpack it, and give the directory');
    return decodeText(bytes);
  } catch (error) {
    throw new Failure(EXIT.usage, `${shownName(file)} cannot be read: ${(error as Error).message}`);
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
  const read = async (file: string): Promise<boolean> => {
    progress(`Reading ${shownName(file)}`);
    const { documents, logs } = parseSaved(shownName(file), await textOf(file));
    const before = saved.count;
    saved.add(documents);
    for (const [key, log] of logs) saved.logs.set(key, log);
    return (
      saved.count > before || logs.size > 0 || documents.some((each) => 'items' in Object(each))
    );
  };
  for (const path of paths) {
    let hasObjects = false;
    for (const file of await filesOf(path, SAVED)) {
      const isUsed = await read(file).catch((error: unknown) => {
        if (file === path || !(error instanceof Failure)) throw error;
        faults.push(error.message);
        return false;
      });
      hasObjects ||= isUsed;
    }
    if (!hasObjects)
      throw new Failure(
        EXIT.usage,
        faults.at(-1) ?? `no Kubernetes objects found in ${shownName(path)}: ${HOW_TO_SAVE}`,
      );
  }
  return { saved, faults };
};
