// SPDX-License-Identifier: Apache-2.0
import { delimiter, join } from 'node:path';
import { isRunnable } from './cache.ts';
import { type DebianOptions, ensureDebianPackages } from './debian.ts';

const findInPath = async (): Promise<string | undefined> => {
  for (const folder of (process.env['PATH'] ?? '').split(delimiter)) {
    for (const name of ['chromium', 'chromium-browser', 'google-chrome']) {
      if (await isRunnable(join(folder, name))) return join(folder, name);
    }
  }
  return undefined;
};

/**
 * Returns the path of the browser: `HOMEOSTAT_CHROMIUM`, else the one in `PATH`, else Debian's, which is
 * installed for root. Otherwise throws a ToolchainError that says what to install.
 */
export const ensureChromium = async (options: DebianOptions = {}): Promise<string> => {
  const found = process.env['HOMEOSTAT_CHROMIUM'] || (await findInPath());
  if (found) return found;
  await ensureDebianPackages(['chromium', 'fonts-liberation'], options);
  return '/usr/bin/chromium';
};
