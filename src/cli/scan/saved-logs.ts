// SPDX-License-Identifier: Apache-2.0
/** The logs in a support bundle of troubleshoot.sh, and in a must-gather of OpenShift. */
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { text } from 'node:stream/consumers';

const LAYOUTS = [
  /(?:^|\/)logs\/([^/]+)\/([^/]+)\/([^/]+?)(-previous)?\.log$/,
  /(?:^|\/)([^/]+)\/pods\/([^/]+)\/([^/]+)\/\3\/logs\/(?:current|(previous))\.log$/,
];
const END_BYTES = 262_144;

/** Returns whose log a file is; `undefined`: its path does not say. */
export const logKeyOf = (file: string): string | undefined => {
  const [, namespace, pod, container, previous] =
    LAYOUTS.map((each) => each.exec(file.replaceAll('\\', '/'))).find(Boolean) ?? [];
  return namespace && `${namespace}/${pod}/${container}${previous ? ' previous' : ''}`;
};

export const readLogFile = async (file: string): Promise<string | undefined> => {
  try {
    const start = Math.max(0, (await stat(file)).size - END_BYTES);
    const lines = (await text(createReadStream(file, { start }))).split(/\r?\n/);
    // A line that is cut may have lost the name by which a secret is recognized.
    return lines
      .slice(Number(start > 0))
      .slice(-200)
      .join('\n');
  } catch {
    return undefined;
  }
};
