// SPDX-License-Identifier: Apache-2.0
// One repository of the rig's Gitea, used as a developer does: through a clone and through pull requests.
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { directEnvironment } from '../control-plane/component.ts';
import { waitFor } from '../control-plane/wait-for.ts';
import { runCommand } from '../toolchain/run-command.ts';

/** Reaches Gitea as its one user. */
export interface GiteaApi {
  /** For example `http://127.0.0.1:3000`. */
  readonly url: string;
  readonly owner: string;
  /** Has every scope. */
  readonly token: string;
  /** Sends a request below `/api/v1`; throws unless it succeeds. */
  api<Body = unknown>(method: string, path: string, body?: unknown): Promise<Body>;
}

/** Maps paths to contents. An object is written as JSON, which is YAML too; null deletes the file. */
export type Files = Readonly<Record<string, string | object | null>>;

/** Is a pull request, in the fields of Gitea's API. */
export interface PullRequest {
  readonly number: number;
  readonly title: string;
  readonly body: string;
  readonly state: 'open' | 'closed';
  readonly merged: boolean;
  readonly html_url: string;
  readonly head: { readonly ref: string; readonly sha: string };
}

/** Controls one repository. Calls that use the clone must not overlap. */
export interface Repository {
  readonly name: string;
  /** Clone URL, without credentials. */
  readonly url: string;
  /** Folder of a clone that may push. */
  readonly folder: string;
  /** Runs Git in the clone and returns its output; throws when it fails. */
  git(...args: readonly string[]): Promise<string>;
  /** Updates the clone and returns the newest commit of `main`. */
  head(): Promise<string>;
  /** Commits on top of the server's `main` and pushes. @param author as `Name <address>` @returns the commit */
  commit(message: string, files: Files, author?: string): Promise<string>;
  /** Lists open and closed pull requests, newest first. */
  pullRequests(): Promise<readonly PullRequest[]>;
  /** Merges as soon as Gitea has checked the pull request. @returns the new head of `main` */
  merge(number: number, style?: 'merge' | 'squash' | 'rebase'): Promise<string>;
}

const write = async (folder: string, files: Files): Promise<void> => {
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name);
    await mkdir(dirname(path), { recursive: true });
    if (content === null) await rm(path);
    else if (typeof content === 'string') await writeFile(path, content);
    else await writeFile(path, `${JSON.stringify(content, null, 2)}\n`);
  }
};

/** Makes a clone of an empty repository in `folder`. */
export const openRepository = async (
  server: GiteaApi,
  name: string,
  folder: string,
): Promise<Repository> => {
  const url = `${server.url}/${server.owner}/${name}.git`;
  const pulls = `/repos/${server.owner}/${name}/pulls`;
  const isolated = { GIT_CONFIG_GLOBAL: '/dev/null', GIT_TERMINAL_PROMPT: '0' };
  const env = { ...process.env, ...directEnvironment, ...isolated };
  const git: Repository['git'] = async (...args) => {
    const { code, stdout, stderr } = await runCommand('git', args, { cwd: folder, env });
    if (code !== 0) throw new Error(`git ${args.join(' ')}: ${stderr}`);
    return stdout.trim();
  };
  await mkdir(folder, { recursive: true });
  await git('init', '--initial-branch=main');
  await git('remote', 'add', 'origin', url.replace('//', `//${server.owner}:${server.token}@`));
  await git('config', 'user.name', server.owner);
  await git('config', 'user.email', `${server.owner}@example.com`);
  let isEmpty = true;
  const head = async (): Promise<string> => {
    await git('pull', '--ff-only', 'origin', 'main');
    return git('rev-parse', 'HEAD');
  };
  return {
    name,
    url,
    folder,
    git,
    head,
    commit: async (message, files, author) => {
      if (!isEmpty) await head();
      await write(folder, files);
      await git('add', '--all');
      await git(
        'commit',
        '--allow-empty',
        '--message',
        message,
        ...(author ? ['--author', author] : []),
      );
      await git('push', '--set-upstream', 'origin', 'main');
      if (isEmpty) {
        // Gitea notes a first push in the background, and until then its API has no branches.
        const state = () => server.api<{ empty: boolean }>('GET', `/repos/${server.owner}/${name}`);
        await waitFor(`${name} is not empty`, async () => !(await state()).empty);
      }
      isEmpty = false;
      return git('rev-parse', 'HEAD');
    },
    pullRequests: () => server.api('GET', `${pulls}?state=all&limit=50`),
    merge: async (number, style = 'merge') => {
      await waitFor(`pull request ${number} of ${name} is merged`, async () => {
        await server.api('POST', `${pulls}/${number}/merge`, { Do: style });
        return true;
      });
      return head();
    },
  };
};
