// SPDX-License-Identifier: Apache-2.0
/**
 * The repositories of the administrator's file. A URL from the cluster only selects an entry: requests go to the
 * address in the entry, and nowhere else.
 */
import { readFile } from 'node:fs/promises';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { GitHosts, GitRepository, ListedRepository } from '../git-host.ts';
import { projectOf, repositoryKey, withoutCredentials } from '../repository-url.ts';
import { Connection, type ConnectionOptions } from './connection.ts';
import { gitea } from './gitea.ts';
import { github } from './github.ts';
import { installationToken } from './github-app.ts';
import { gitlab } from './gitlab.ts';
import { ObjectCache } from './object-cache.ts';
import { RateLimit } from './rate-limit.ts';
import { parseRepositories, type RepositoryEntry } from './repositories-file.ts';

/** Size of the cache of commits and files, in characters. */
const MAX_CACHED = 16 * 2 ** 20;
/** The most namespaces whose backoff one repository remembers. */
const MAX_CONNECTIONS = 1_024;

type Options = Pick<ConnectionOptions, 'clock' | 'timeoutMs'> & {
  /** Called once for each new error of the file. */
  readonly onError: (message: string) => void;
};

/** Splits the path of the URL into that under which the host is served, and the project. */
const addressOf = ({ url, provider, api }: RepositoryEntry) => {
  const { origin, host } = new URL(url);
  const parts = projectOf(url).split('/');
  // GitLab's groups nest, so only the address of its API shows where the project begins.
  const served = projectOf(api ?? url).replace(/\/?api\/v4$/, '');
  const below =
    api !== undefined && projectOf(url).startsWith(`${served}/`) ? served.split('/').length : 0;
  const depth = provider === 'GitLab' ? below : parts.length - 2;
  const version = { GitHub: 'v3', GitLab: 'v4', Gitea: 'v1' }[provider];
  const usual =
    host === 'github.com'
      ? 'https://api.github.com'
      : [origin, ...parts.slice(0, depth), 'api', version].join('/');
  return { root: api?.replace(/\/+$/, '') ?? usual, project: parts.slice(depth).join('/') };
};

/** Entries with the same text share a rate limit. That of an App belongs to its installation. */
const accountOf = (entry: RepositoryEntry): string => {
  const { root, project } = addressOf(entry);
  return JSON.stringify([root, entry.token, entry.app && [entry.app.id, project.split('/')[0]]]);
};

const rateLimitFor = (entries: readonly RepositoryEntry[]): RateLimit => {
  const namespaces = new Set(entries.flatMap((each) => each.namespaces));
  return new RateLimit(namespaces.size > 1 || namespaces.has('*'));
};

type ReadOnce = <T>(
  key: string,
  read: () => Promise<T>,
  isFinal: (value: T) => boolean,
) => Promise<T>;

const withCache = (direct: GitRepository, readOnce: ReadOnce): GitRepository => {
  const commit = (sha: string) => readOnce(sha, () => direct.commit(sha), Boolean);
  return {
    ...direct,
    commit,
    directory: (sha, path) =>
      readOnce(`${sha} ${path}/`, () => direct.directory(sha, path), Boolean),
    file: async (sha, path) => {
      // A chart version has an abbreviated commit, for which Gitea reports every file as absent.
      const whole = sha.length < 40 ? (await commit(sha))?.sha : sha;
      if (whole === undefined) return 'unreadable';
      return readOnce(
        `${whole} ${path}`,
        () => direct.file(whole, path),
        () => true,
      );
    },
  };
};

const listing = (
  entry: RepositoryEntry,
  limit: RateLimit,
  cache: ObjectCache,
  options: Options,
) => {
  const { url, provider, app, namespaces, branchName, commitMessage } = entry;
  const { root, project } = addressOf(entry);
  const token = app ? installationToken(app, project, { ...options, base: root }) : entry.token;
  const base =
    provider === 'GitLab'
      ? `${root}/projects/${encodeURIComponent(project)}`
      : `${root}/repos/${project}`;
  const connect = (namespace: string): ListedRepository => {
    const api = new Connection({ ...options, base, token, share: { limit, namespace } });
    const direct = { GitHub: github, GitLab: gitlab, Gitea: gitea }[provider](api, project);
    return {
      ...withCache(direct, (key, ...rest) => cache.get(namespace, `${base} ${key}`, ...rest)),
      hasToken: token !== undefined,
      naming: { branchName, commitMessage },
    };
  };
  const connected = new Map<string, ListedRepository>();
  // SSH knows nothing of the path under which the host is served.
  const overSsh = repositoryKey(`ssh://${new URL(url).hostname}/${project}`);
  return {
    matches: (other: string, namespace: string): boolean =>
      (namespaces.includes(namespace) || namespaces.includes('*')) &&
      (repositoryKey(other) === repositoryKey(url) ||
        (repositoryKey(other) === overSsh && withoutCredentials(other).startsWith('ssh:'))),
    repositoryFor: (namespace: string): ListedRepository => {
      const repository = connected.get(namespace) ?? connect(namespace);
      setNewest(connected, namespace, repository, MAX_CONNECTIONS);
      return repository;
    },
  };
};

const listed = (text: string, options: Options) => {
  const cache = new ObjectCache(MAX_CACHED);
  const entries = parseRepositories(text);
  const limits = new Map(
    [...Map.groupBy(entries, accountOf)].map(([account, same]) => [account, rateLimitFor(same)]),
  );
  return entries.map((entry) =>
    listing(entry, limits.get(accountOf(entry)) as RateLimit, cache, options),
  );
};

/** Reads the file on every call, so that a new token applies at once. An invalid file leaves the previous one in use. */
export const createGitHosts = (path: string, options: Options): GitHosts => {
  let [text, fault] = [null as string | null, ''];
  let entries: ReturnType<typeof listed> = [];
  const reload = async (): Promise<void> => {
    try {
      const next = legacyHookDecode(await readFile(path));
      if (next !== text) entries = listed(next, options);
      [text, fault] = [next, ''];
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (fault !== (code ?? message)) options.onError(code ?? message);
      fault = code ?? message;
    }
  };
  // So that a mistake is logged at the start, and not only during an Incident.
  void reload();
  return {
    repository: async (url, namespace) => {
      await reload();
      return (
        entries.find(({ matches }) => matches(url, namespace))?.repositoryFor(namespace) ?? null
      );
    },
  };
};
