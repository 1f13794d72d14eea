// SPDX-License-Identifier: Apache-2.0
/**
 * Finds a context in the kubeconfig files, by the rules of client-go: of two entries with one name, and of two current
 * contexts, the first counts. Source: client-go tools/clientcmd/loader.go and config.go.
 */
import { access, constants, readFile, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { parseAllDocuments, YAMLParseError } from 'yaml';
import type { Fields } from '../../../base/domain/runtime/json.ts';
import { yamlFaultText } from '../../../base/domain/text/yaml-fault.ts';
import { configError, type Entry, recordsOf, textOf } from './kubeconfig-entry.ts';
import type { Environment } from './proxy-variables.ts';

/** Which context of which kubeconfig. */
export interface KubeconfigChoice {
  /** Absent: the files of `KUBECONFIG`, then `~/.kube/config`, as kubectl does. */
  readonly path?: string | undefined;
  /** Absent: the current context. */
  readonly context?: string | undefined;
  /** Kubeconfig text instead of a file. */
  readonly text?: string | undefined;
  /** Where `KUBECONFIG` and the proxy variables are looked up; absent: there are none. */
  readonly environment?: Environment | undefined;
}

/** A context, with what it names. */
export interface Context {
  readonly name: string;
  readonly namespace: string;
  readonly cluster: Entry;
  /** May be empty. */
  readonly userName: string;
  /** Absent: no file defines it. */
  readonly user: Entry | undefined;
}

interface KubeconfigFile {
  readonly path: string;
  readonly content: Fields;
}

/** As lenient as kubectl, which takes the last of two equal keys and ignores further documents. */
const documentsOf = (text: string) => parseAllDocuments(text, { merge: true, uniqueKeys: false });

const parsed = (path: string, text: string): KubeconfigFile => {
  try {
    const [document] = documentsOf(text);
    if (document?.errors[0]) throw document.errors[0];
    return { path, content: Object(document?.toJS()) };
  } catch (cause) {
    // Not as the cause: the parser quotes the line, and there may be a token in it.
    const why = cause instanceof YAMLParseError ? yamlFaultText(cause) : 'is not valid YAML';
    throw configError(`${path || 'the kubeconfig'} ${why}`);
  }
};

const pathsOf = ({ path, environment = {} }: KubeconfigChoice): readonly string[] => {
  if (path !== undefined) return [path];
  const listed = (environment['KUBECONFIG'] ?? '').split(delimiter).filter((each) => each !== '');
  return listed.length > 0 ? listed : [join(homedir(), '.kube', 'config')];
};

/** Files that are not there are passed over. */
const readFiles = async (choice: KubeconfigChoice): Promise<readonly KubeconfigFile[]> => {
  if (choice.text !== undefined) return [parsed('', choice.text)];
  const files: KubeconfigFile[] = [];
  for (const path of pathsOf(choice)) {
    const bytes = await readFile(path).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code !== 'ENOENT') throw configError(`${path}: ${String(cause)}`, cause);
    });
    if (bytes) files.push(parsed(resolve(path), legacyHookDecode(bytes)));
  }
  return files;
};

const entriesOf = (files: readonly KubeconfigFile[], kind: 'cluster' | 'user' | 'context') =>
  files.flatMap(({ path: file, content }) =>
    recordsOf(content[`${kind}s`]).map((each) => ({
      name: String(each['name']),
      place: `${kind}s[].${kind}`,
      file,
      // Nothing behind the colon is a user without credentials, as for kubectl.
      fields: Object(each[kind]) as Fields,
    })),
  );

/** The names of all contexts, in the order of the files. @throws HomeostatError `HOMEO_KUBE_CONFIG` */
export const contextNames = async (choice: KubeconfigChoice): Promise<readonly string[]> => [
  ...new Set(entriesOf(await readFiles(choice), 'context').map(({ name }) => name)),
];

/**
 * Reads the context that is meant.
 * @returns why there is none, if there is no file or no current context
 * @throws HomeostatError `HOMEO_KUBE_CONFIG`
 */
export const readContext = async (choice: KubeconfigChoice): Promise<Context | string> => {
  const files = await readFiles(choice);
  if (files.length === 0) {
    const paths = pathsOf(choice);
    // Only a shell knows it, and not behind a colon or in quotes.
    const hint = paths.some((each) => each.startsWith('~'))
      ? 'write $HOME instead of ~'
      : 'use --kubeconfig or KUBECONFIG to choose another';
    return `there is no kubeconfig: ${paths.join(', ')}; ${hint}`;
  }
  const current = files.map(({ content }) => content['current-context']).find(Boolean);
  const name = choice.context || String(current ?? '');
  const contexts = entriesOf(files, 'context');
  const context = contexts.find((each) => each.name === name);
  if (context === undefined) {
    const names = [...new Set(contexts.map((each) => each.name))].join(', ') || 'none';
    const hint = `available contexts: ${names}; choose one with --context`;
    if (name === '') return `no current context is set: ${hint}`;
    throw configError(`there is no context ${name}: ${hint}`);
  }
  const [clusterName, userName] = [textOf(context, 'cluster'), textOf(context, 'user')];
  const cluster = entriesOf(files, 'cluster').find((each) => each.name === clusterName);
  if (cluster === undefined) {
    throw configError(`the context names the cluster "${clusterName}", which does not exist`);
  }
  const user = entriesOf(files, 'user').find((each) => each.name === userName);
  return { name, namespace: textOf(context, 'namespace') || 'default', cluster, userName, user };
};

const notSaved = (file: string, cause: unknown): Error =>
  new Error(`new OIDC tokens cannot be saved in ${file}: ${(cause as Error).message}`, { cause });

export const expectWritable = (file: string): Promise<void> =>
  access(file, constants.W_OK).catch((cause: unknown) => Promise.reject(notSaved(file, cause)));

const LOCK_TRIES = 20;
const LOCK_PAUSE_MS = 50;

/** Takes the lock that kubectl takes. One that stays was left behind, and is no reason to lose a token. */
const tryLock = async (lock: string): Promise<boolean> => {
  for (let tries = 0; tries < LOCK_TRIES; tries += 1) {
    try {
      await writeFile(lock, '', { flag: 'wx' });
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') break;
      await sleep(LOCK_PAUSE_MS);
    }
  }
  return false;
};

/** Changes `auth-provider.config` of a user. It writes in place, so links, owner and mode stay, and so do comments. */
export const saveProviderConfig = async (
  file: string,
  user: string,
  values: Readonly<Record<string, string>>,
): Promise<void> => {
  const isLocked = await tryLock(`${file}.lock`);
  try {
    const documents = documentsOf(legacyHookDecode(await readFile(file)));
    const users: readonly Fields[] = documents[0]?.toJS().users;
    const at = users.findIndex((each) => String(each?.['name']) === user);
    if (at < 0) throw new Error(`it no longer has the user ${user}`);
    for (const [name, value] of Object.entries(values))
      documents[0]?.setIn(['users', at, 'user', 'auth-provider', 'config', name], value);
    await writeFile(file, documents.map((each) => each.toString({ lineWidth: 0 })).join(''));
  } catch (cause) {
    throw notSaved(file, cause);
  } finally {
    if (isLocked) await rm(`${file}.lock`, { force: true });
  }
};
