// SPDX-License-Identifier: Apache-2.0
/**
 * Opens the console in the user's browser. Other users of the machine can read every command line, and the URL has the
 * console's key. So the browser gets a file that only this user may read, and which leads to the URL.
 */
import { spawn } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

interface Desktop {
  readonly platform: NodeJS.Platform;
  readonly env: NodeJS.ProcessEnv;
}

/** Without a display, xdg-open would start a text browser on this terminal. */
const openerOf = ({ platform, env }: Desktop): string | null => {
  if (env['SSH_CONNECTION']) return null;
  if (platform === 'darwin') return 'open';
  if (platform === 'win32') return 'explorer';
  return env['DISPLAY'] || env['WAYLAND_DISPLAY'] ? 'xdg-open' : null;
};

/**
 * Never fails: the URL is printed too.
 * @param until the file is removed then
 */
export const openBrowser = async (
  url: string,
  until: Promise<unknown>,
  desktop: Desktop = process,
): Promise<void> => {
  const opener = openerOf(desktop);
  const folder = opener && (await mkdtemp(join(tmpdir(), 'homeostat-')).catch(() => null));
  if (!opener || !folder) return;
  const file = join(folder, 'console.html');
  const page = `<!doctype html><meta http-equiv="refresh" content="0;url=${url}"><a href="${url}">Open the console</a>`;
  const open = async (): Promise<void> => {
    await writeFile(file, page, { mode: 0o600 });
    // Detached, so that Ctrl+C does not end a browser that it has started.
    spawn(opener, [file], { env: desktop.env, stdio: 'ignore', detached: true })
      .on('error', () => undefined)
      .unref();
  };
  await Promise.allSettled([open(), until]);
  await rm(folder, { recursive: true, force: true });
};
