// SPDX-License-Identifier: Apache-2.0
/** What the APIs of the Git hosts have in common. A response may be anything. */
import { beginningOf, redact } from '../../../base/domain/text/redact.ts';
import { at, countAt, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { type GitCommit, type GitFile, GitHostError, type PullRequest } from '../git-host.ts';
import { type Connection, TOO_LARGE } from './connection.ts';

/** A commit with this many files counts as too large to list. */
export const FILES_PER_PAGE = 100;
const MAX_FILE_BASE64 = 350_000;

/** The error for a response that lacks what the API promises. */
export const unexpected = (): GitHostError =>
  new GitHostError('the Git host sent an unexpected response: check `provider` and `api`');

/** Encodes a file's path or a branch's name as segments of a URL. */
export const segments = (path: string): string => {
  const parts = path.split('/');
  // A URL parser would resolve them, encoded or not, and leave the repository.
  if (parts.some((part) => /^\.{0,2}$/.test(part)))
    throw new GitHostError('a branch or file has a name that Git does not allow');
  return parts.map(encodeURIComponent).join('/');
};

/** Reads the hash of a Git object. */
export const hashAt = (value: unknown, ...path: readonly string[]): string => {
  const hash = textAt(value, ...path);
  if (!/^[0-9a-f]{40,64}$/.test(hash)) throw unexpected();
  return hash;
};

/** Lists the distinct paths of changed files; `null` if there may be more. */
export const pathsOf = (files: readonly unknown[], ...fields: readonly string[]) =>
  files.length >= FILES_PER_PAGE
    ? null
    : [...new Set(files.flatMap((file) => fields.map((field) => textAt(file, field))))].filter(
        (path) => path !== '',
      );

/** Returns the first line of a commit message. */
export const subjectOf = (message: string): string =>
  redact(beginningOf(message)).split('\n', 1)[0]?.slice(0, 256) ?? '';

/** Reads a commit of GitHub or Gitea. */
export const commitOf = (body: unknown): GitCommit => {
  const [parent] = listAt(body, 'parents');
  const author = at(body, 'commit', 'author');
  return {
    sha: hashAt(body, 'sha'),
    parent: parent === undefined ? null : hashAt(parent, 'sha'),
    author: { name: textAt(author, 'name'), email: textAt(author, 'email') },
    subject: subjectOf(textAt(body, 'commit', 'message')),
    files: pathsOf(listAt(body, 'files'), 'filename', 'previous_filename'),
  };
};

/** Reads the content of a file. @param hashField where the response has the hash of the blob */
export const fileOf = (body: unknown, hashField: string): GitFile | 'unreadable' | null => {
  if (body === null) return null;
  if (body === TOO_LARGE) return 'unreadable';
  const base64 = textAt(body, 'content').replaceAll('\n', '');
  const isRegular = ['', 'file'].includes(textAt(body, 'type'));
  const isWhole = textAt(body, 'encoding') === 'base64' && base64.length <= MAX_FILE_BASE64;
  if (!isRegular || !isWhole) return 'unreadable';
  const isExecutable = at(body, 'execute_filemode');
  return {
    blob: hashAt(body, hashField),
    base64,
    ...(typeof isExecutable === 'boolean' && { isExecutable }),
  };
};

/** The modes of a regular file in a tree. */
export const MODES = { plain: '100644', executable: '100755' } as const;

/** Reads the mode of a file from the trees of GitHub or Gitea, which alone show it. */
export const modeOf = async (api: Connection, root: string, path: string): Promise<string> => {
  let entry: unknown = { sha: root };
  for (const name of path.split('/')) {
    const tree = await api.send('GET', `/git/trees/${hashAt(entry, 'sha')}`);
    entry = listAt(tree, 'tree').find((each) => textAt(each, 'path') === name);
    if (entry === undefined) return MODES.plain;
  }
  return textAt(entry, 'mode');
};

/** GitHub lists no more entries of a directory. */
export const MAX_ENTRIES = 1_000;

/** Reads the entries of a directory. Git has no empty ones. */
export const entriesOf = (body: unknown, hashField: string) => {
  if (body === TOO_LARGE) return 'unreadable';
  const entries = listAt(body).map((each) => ({
    name: textAt(each, 'name'),
    isDirectory: ['dir', 'tree'].includes(textAt(each, 'type')),
    hash: hashAt(each, hashField),
  }));
  if (entries.length >= MAX_ENTRIES) return 'unreadable';
  return entries.length === 0 ? null : entries;
};

/** Builds the request of GitHub and Gitea for a directory. */
export const contentsPath = (sha: string, path: string): string =>
  `/contents${path === '' ? '' : `/${segments(path)}`}?ref=${sha}`;

/** Checks the number and the link of a pull request. */
export const pullRequest = (number: number, link: string, state: PullRequest['state']) => {
  const url = URL.parse(link);
  if (number === 0 || url === null || !/^https?:$/.test(url.protocol)) throw unexpected();
  return { number, url: `${url.origin}${url.pathname}`.slice(0, 1024), state };
};

/** Reads a pull request of GitHub or Gitea. */
export const pullRequestOf = (body: unknown): PullRequest => {
  const closed = textAt(body, 'merged_at') === '' ? 'Closed' : 'Merged';
  const state = textAt(body, 'state') === 'open' ? 'Open' : closed;
  return pullRequest(countAt(body, 0, 'number'), textAt(body, 'html_url'), state);
};
