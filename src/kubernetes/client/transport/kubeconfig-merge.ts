// SPDX-License-Identifier: Apache-2.0
/**
 * Several kubeconfig files as one, by the rules of client-go: of two entries with one name, and of two current
 * contexts, the first counts. A path in a file is relative to that file.
 * Source: client-go tools/clientcmd/loader.go.
 */
import { dirname, isAbsolute, join } from 'node:path';
import { type Fields, isRecord } from '../../../base/domain/json.ts';

/** A parsed file. */
export interface KubeconfigFile {
  /** Empty: it is a text without a place, whose paths stay as they are. */
  readonly path: string;
  readonly content: unknown;
}

/** The context that is meant, with its cluster and its user. */
export interface MergedKubeconfig {
  readonly currentContext: string;
  readonly clusters: readonly Fields[];
  readonly users: readonly Fields[];
  readonly contexts: readonly Fields[];
}

const entriesOf = (value: unknown): readonly Fields[] =>
  Array.isArray(value) ? value.filter(isRecord) : [];

/** Fields of clusters and users that name a file. */
const PATHS = ['certificate-authority', 'client-certificate', 'client-key', 'tokenFile'] as const;

const placed = (path: string, file: unknown): unknown =>
  typeof file !== 'string' || file === '' || path === '' || isAbsolute(file)
    ? file
    : join(dirname(path), file);

const withPaths = (path: string, inner: unknown): unknown => {
  if (!isRecord(inner)) return inner;
  const files = PATHS.filter((name) => name in inner).map((name) => [
    name,
    placed(path, inner[name]),
  ]);
  const { exec } = inner;
  // A command without a slash is looked for in PATH.
  const command = isRecord(exec) ? exec['command'] : undefined;
  const isPath = typeof command === 'string' && command.includes('/');
  return {
    ...inner,
    ...Object.fromEntries(files),
    ...(isPath ? { exec: { ...(exec as Fields), command: placed(path, command) } } : {}),
  };
};

/** Makes one of several. */
export const mergeKubeconfigs = (files: readonly KubeconfigFile[]): MergedKubeconfig => {
  const firstOf = (list: 'clusters' | 'users' | 'contexts', inner: string): readonly Fields[] => {
    const byName = new Map<unknown, Fields>();
    for (const { path, content } of files) {
      for (const entry of entriesOf(isRecord(content) ? content[list] : undefined)) {
        if (byName.has(entry['name'])) continue;
        byName.set(entry['name'], { ...entry, [inner]: withPaths(path, entry[inner]) });
      }
    }
    return [...byName.values()];
  };
  const current = files
    .map(({ content }) => (isRecord(content) ? content['current-context'] : undefined))
    .find((name) => typeof name === 'string' && name !== '');
  return {
    currentContext: typeof current === 'string' ? current : '',
    clusters: firstOf('clusters', 'cluster'),
    users: firstOf('users', 'user'),
    contexts: firstOf('contexts', 'context'),
  };
};
