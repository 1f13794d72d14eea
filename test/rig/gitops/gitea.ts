// SPDX-License-Identifier: Apache-2.0
// A real Git server with pull requests, on loopback. Repositories are public, so Flux and Argo CD
// read them without credentials; every write needs the token.
import { mkdir, writeFile } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { createComponent } from '../control-plane/component.ts';
import { freePort } from '../control-plane/ports.ts';
import type { Watchdog } from '../control-plane/watchdog.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import { runCommand } from '../toolchain/run-command.ts';
import { type Files, type GiteaApi, openRepository, type Repository } from './repository.ts';

/** Controls a running Gitea. */
export interface Gitea extends GiteaApi {
  /** The process: pause it for a host that does not answer. */
  readonly component: ReturnType<typeof createComponent>;
  /** Creates a repository whose branch `main` has these files in its first commit. */
  createRepository(name: string, files: Files): Promise<Repository>;
}

const OWNER = 'platform';

const settings = (folder: string, port: number): string => `
RUN_USER = ${userInfo().username}
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
WORK_PATH = ${folder}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = http://127.0.0.1:${port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[service]
DISABLE_REGISTRATION = true
[picture]
DISABLE_GRAVATAR = true
ENABLE_FEDERATED_AVATAR = false
[cron]
ENABLED = false
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[packages]
ENABLED = false
[indexer]
ISSUE_INDEXER_TYPE = db
[queue]
TYPE = channel
[log]
LEVEL = Warn
`;

const apiOf = (url: string, token: string): GiteaApi => ({
  url,
  token,
  owner: OWNER,
  api: async <Body>(method: string, path: string, body?: unknown) => {
    const response = await fetch(`${url}/api/v1${path}`, {
      method,
      headers: { authorization: `token ${token}`, 'content-type': 'application/json' },
      body: body === undefined ? null : JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`Gitea: ${method} ${path}: ${response.status} ${text}`);
    return (text === '' ? undefined : JSON.parse(text)) as Body;
  },
});

/**
 * Starts Gitea with one user and its token. It ends with the watchdog: pass a control plane, or
 * `{ watchdog: startWatchdog(folder) }` where there is none.
 */
export const startGitea = async ({ watchdog }: { readonly watchdog: Watchdog }): Promise<Gitea> => {
  const { gitea } = await ensureBinaries(['gitea']);
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const folder = join(watchdog.folder, `gitea-${port}`);
  const config = join(folder, 'app.ini');
  await mkdir(folder);
  await writeFile(config, settings(folder, port));
  // The package brings its own Git.
  const env = { PATH: `${dirname(gitea)}:${process.env['PATH']}`, HOME: folder };
  const component = createComponent({
    name: 'gitea',
    logFile: `${folder}.log`,
    watchdog,
    env,
    command: () => [gitea, 'web', '--config', config],
    isReady: async () => (await fetch(`${url}/api/healthz`)).ok,
  });
  await component.start();
  const user = ['--username', OWNER, '--email', `${OWNER}@example.com`, '--random-password'];
  const { stdout, stderr } = await runCommand(
    gitea,
    [
      'admin',
      'user',
      'create',
      '--config',
      config,
      ...user,
      '--must-change-password=false',
      '--access-token',
    ],
    { env: { ...process.env, ...env } },
  );
  const token = /\b[0-9a-f]{40}\b/.exec(stdout)?.[0];
  if (token === undefined) throw new Error(`Gitea issued no token:\n${stdout}${stderr}`);
  const server = apiOf(url, token);
  return {
    ...server,
    component,
    createRepository: async (name, files) => {
      await server.api('POST', '/user/repos', { name, default_branch: 'main' });
      const repository = await openRepository(server, name, join(folder, 'clones', name));
      await repository.commit('Add the manifests', files);
      return repository;
    },
  };
};
