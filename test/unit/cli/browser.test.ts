// SPDX-License-Identifier: Apache-2.0
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openBrowser } from '../../../src/cli/watch/browser.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';

const URL = 'http://127.0.0.1:8090/#key=abc123';

/** A folder with an `xdg-open` that writes down its arguments. */
const desktop = async () => {
  const PATH = await mkdtemp(join(tmpdir(), 'desktop-'));
  onTestFinished(() => rm(PATH, { recursive: true }));
  await writeFile(join(PATH, 'xdg-open'), '#!/bin/sh\necho "$@" >> "$0.log"\n', { mode: 0o755 });
  return { PATH, opened: () => readFile(join(PATH, 'xdg-open.log'), 'utf8') };
};

it('gives a desktop a private file instead of the key, and removes it at the end', async () => {
  const { PATH, opened } = await desktop();
  const open = (env: object, until: Promise<unknown> = Promise.resolve()) =>
    openBrowser(URL, until, { platform: 'linux', env: { PATH, ...env } });
  await open({});
  await open({ DISPLAY: ':0', SSH_CONNECTION: 'yes' });
  const end = Promise.withResolvers<void>();
  const ended = open({ DISPLAY: ':0' }, end.promise);
  const [file = '', ...others] = (
    await waitFor('it is opened', async () => (await opened()) || false)
  ).split('\n');
  expect(others).toEqual(['']);
  expect(await readFile(file, 'utf8')).toContain(`url=${URL}`);
  for (const each of [file, dirname(file)]) expect((await stat(each)).mode & 0o077).toBe(0);
  end.resolve();
  await ended;
  expect(existsSync(dirname(file))).toBe(false);
});

it('goes on without a program that opens a browser', async () => {
  const { PATH } = await desktop();
  await expect(
    openBrowser(URL, Promise.resolve(), { platform: 'darwin', env: { PATH } }),
  ).resolves.toBeUndefined();
});
