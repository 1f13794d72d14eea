// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { parse, YAMLParseError } from 'yaml';
import { decodeText } from '../../../base/domain/decode-text.ts';
import type { Fields } from '../../../base/domain/json.ts';
import { yamlFaultText } from '../../../base/domain/yaml-fault.ts';
import { HomeostatError } from '../../../base/errors.ts';
import type { Credentials, Endpoint, TlsMaterial } from './credentials.ts';
import { type KubeconfigFile, mergeKubeconfigs } from './kubeconfig-merge.ts';
import { usableCluster, usableUser } from './kubeconfig-place.ts';
import { userHeaders, withoutCredentials } from './kubeconfig-user.ts';
import { type Environment, proxyFor } from './proxy-variables.ts';

/** Where the kubelet mounts the files of a pod's ServiceAccount. */
export const SERVICE_ACCOUNT_DIRECTORY = '/var/run/secrets/kubernetes.io/serviceaccount';

/** What the environment of a pod says about its API server. */
export interface InClusterSettings {
  /** `KUBERNETES_SERVICE_HOST`. */
  readonly host: string;
  /** `KUBERNETES_SERVICE_PORT`. */
  readonly port: string;
  /** Default: where the kubelet mounts it. */
  readonly directory?: string;
}

/**
 * Makes the endpoint of a pod from its mounted ServiceAccount, without loading client-node.
 *
 * @throws HomeostatError `HOMEO_KUBE_CONFIG` when the settings are empty or the files are not there
 */
export async function inClusterEndpoint(settings: InClusterSettings): Promise<Endpoint> {
  const { host, port, directory = SERVICE_ACCOUNT_DIRECTORY } = settings;
  if (host === '' || port === '') {
    throw new HomeostatError('HOMEO_KUBE_CONFIG', { details: { host, port } });
  }
  const read = (file: string): Promise<string> => readFile(join(directory, file), 'utf8');
  const loadCredentials = async (): Promise<Credentials> => {
    const [token, ca] = await Promise.all([read('token'), read('ca.crt')]);
    return { tls: { ca }, headers: { authorization: `Bearer ${token.trim()}` } };
  };
  try {
    const [namespace] = await Promise.all([read('namespace'), loadCredentials()]);
    const server = `https://${isIPv6(host) ? `[${host}]` : host}:${port}`;
    return { server, namespace: namespace.trim(), loadCredentials };
  } catch (cause) {
    throw new HomeostatError('HOMEO_KUBE_CONFIG', { cause, details: { directory } });
  }
}

/** Which context of which kubeconfig. */
export interface KubeconfigSettings {
  /** Absent: the files of `KUBECONFIG`, then `~/.kube/config`, as kubectl does. */
  readonly path?: string | undefined;
  /** Absent: the current context. */
  readonly context?: string | undefined;
  /** Kubeconfig text instead of a file. */
  readonly text?: string | undefined;
  /** Where `KUBECONFIG` and the proxy variables are looked up; absent: there are none. */
  readonly environment?: Environment | undefined;
}

/** The fields that KubeConfig writes into HTTPS options. */
interface HttpsOptions {
  ca?: string | Buffer;
  cert?: string | Buffer;
  key?: string | Buffer;
  servername?: string;
  rejectUnauthorized?: boolean;
  auth?: string;
  headers?: Record<string, unknown>;
}

function tlsOf(options: HttpsOptions): TlsMaterial {
  const { ca, cert, key, servername, rejectUnauthorized } = options;
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(servername === undefined ? {} : { servername }),
    ...(rejectUnauthorized === undefined ? {} : { rejectUnauthorized }),
  };
}

function headersOf(options: HttpsOptions): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(options.headers ?? {})) {
    if (typeof value === 'string') headers[name.toLowerCase()] = value;
  }
  if (options.auth !== undefined) {
    headers['authorization'] = `Basic ${Buffer.from(options.auth).toString('base64')}`;
  }
  return headers;
}

const unusable = (detail: string, cause?: unknown): HomeostatError =>
  new HomeostatError('HOMEO_KUBE_CONFIG', { cause, details: { detail } });

const parsed = (path: string, text: string): KubeconfigFile => {
  try {
    return { path, content: parse(text) as unknown };
  } catch (cause) {
    // Not as the cause: the parser quotes the line, and there may be a token in it.
    const why = cause instanceof YAMLParseError ? yamlFaultText(cause) : 'is not valid YAML';
    throw unusable(`${path || 'the kubeconfig'} ${why}`);
  }
};

/** Reads a file; null: it is not there. */
const textOf = async (path: string): Promise<string | null> => {
  try {
    return decodeText(await readFile(path));
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw unusable(`${path}: ${String(cause)}`, cause);
  }
};

/** Reads the files that are meant; of several those that are not there are passed over. */
const readFiles = async (settings: KubeconfigSettings): Promise<readonly KubeconfigFile[]> => {
  const { path, text, environment = {} } = settings;
  if (text !== undefined) return [parsed('', text)];
  const listed = (environment['KUBECONFIG'] ?? '').split(delimiter).filter((each) => each !== '');
  const usual = listed.length > 0 ? listed : [join(homedir(), '.kube', 'config')];
  const paths = path === undefined ? usual : [path];
  const files: KubeconfigFile[] = [];
  for (const each of paths) {
    const content = await textOf(each);
    if (content !== null) files.push(parsed(resolve(each), content));
  }
  if (files.length === 0) {
    // Only a shell knows it, and not behind a colon or in quotes.
    const hint = paths.some((each) => each.startsWith('~'))
      ? '; write $HOME instead of ~'
      : '; use --kubeconfig or KUBECONFIG to choose another';
    throw unusable(`there is no kubeconfig: ${paths.join(', ')}${hint}`);
  }
  return files;
};

/** Finds the cluster or the user of a context. */
const named = (list: readonly Fields[], context: Fields, kind: 'cluster' | 'user'): Fields => {
  const name = context[kind];
  if (name === undefined || name === '') throw unusable(`the context names no ${kind}`);
  const entry = list.find((each) => each['name'] === name);
  if (entry === undefined) {
    throw unusable(`the context names the ${kind} ${JSON.stringify(name)}, which does not exist`);
  }
  // Nothing behind the colon is a user without credentials, as for kubectl.
  return (entry[kind] ?? {}) as Fields;
};

const contextOf = (contexts: readonly Fields[], name: string): Fields => {
  const found = contexts.find((each) => each['name'] === name)?.['context'];
  if (typeof found === 'object' && found !== null) return found as Fields;
  const names = contexts.map((each) => String(each['name'])).join(', ');
  const what = name === '' ? 'no current context is set' : `there is no context ${name}`;
  throw unusable(`${what}: available contexts: ${names || 'none'}; choose one with --context`);
};

/** Under this name a cluster keeps what its plugin wants to know. */
const PLUGIN_CONFIG = 'client.authentication.k8s.io/exec';

const listOf = (value: unknown): readonly Fields[] =>
  Array.isArray(value) ? (value as readonly Fields[]) : [];

const clusterInfo = async (cluster: Fields): Promise<Fields> => {
  const file = cluster['certificate-authority'];
  const authority =
    typeof file === 'string' && file !== ''
      ? (await readFile(file)).toString('base64')
      : cluster['certificate-authority-data'];
  const config = listOf(cluster['extensions']).find(({ name }) => name === PLUGIN_CONFIG);
  return {
    server: cluster['server'],
    'tls-server-name': cluster['tls-server-name'],
    'insecure-skip-tls-verify': cluster['insecure-skip-tls-verify'],
    'certificate-authority-data': authority,
    'proxy-url': cluster['proxy-url'],
    config: config?.['extension'],
  };
};

/**
 * Tells the plugin of a user what client-go tells it, in the variable `KUBERNETES_EXEC_INFO`: some refuse to work
 * without. Source: client-go plugin/pkg/client/auth/exec/exec.go.
 */
const withExecInfo = async (user: Fields, cluster: Fields): Promise<Fields> => {
  const exec = user['exec'] as Fields | null | undefined;
  if (!exec) return user;
  const isWanted = exec['provideClusterInfo'] === true;
  const info = {
    kind: 'ExecCredential',
    apiVersion: exec['apiVersion'],
    spec: { interactive: false, ...(isWanted && { cluster: await clusterInfo(cluster) }) },
  };
  const variable = { name: 'KUBERNETES_EXEC_INFO', value: JSON.stringify(info) };
  return { ...user, exec: { ...exec, env: [...listOf(exec['env']), variable] } };
};

/**
 * Makes the endpoint of a kubeconfig context. TLS material, exec plugins and passwords come from client-node's
 * KubeConfig, which is loaded only here; which files count, and whom to act as, is read as client-go does.
 *
 * @throws HomeostatError `HOMEO_KUBE_CONFIG` when there is no such file, context, cluster or user
 */
export async function kubeconfigEndpoint(settings: KubeconfigSettings = {}): Promise<Endpoint> {
  const files = await readFiles(settings);
  const { emptyKubeConfig } = await import('./client-node.ts');
  const merged = mergeKubeconfigs(files);
  const name = settings.context ?? merged.currentContext;
  const context = contextOf(merged.contexts, name);
  const user = usableUser(named(merged.users, context, 'user'));
  const place = usableCluster(named(merged.clusters, context, 'cluster'), user);
  // Nothing but these: what is wrong with the other entries is nothing to us.
  const text = JSON.stringify({
    'current-context': name,
    contexts: [{ name, context }],
    clusters: [{ name: context['cluster'], cluster: place }],
    users: [{ name: context['user'], user: await withExecInfo(user, place) }],
  });
  const load = (): ReturnType<typeof emptyKubeConfig> => {
    const config = emptyKubeConfig();
    config.loadFromString(text);
    return config;
  };
  const cluster = ((): ReturnType<ReturnType<typeof emptyKubeConfig>['getCurrentCluster']> => {
    try {
      return load().getCurrentCluster();
    } catch (cause) {
      throw unusable(String(cause), cause);
    }
  })();
  if (cluster === null) throw unusable(`context ${JSON.stringify(name)} has no cluster`);
  // Once at the start, so that what cannot be used is refused by its name.
  await userHeaders(user);
  const proxyUrl = cluster.proxyUrl || proxyFor(cluster.server, settings.environment ?? {});
  const { namespace } = context;
  return {
    server: cluster.server,
    context: name,
    ...(proxyUrl === undefined ? {} : { proxyUrl }),
    namespace: typeof namespace === 'string' && namespace !== '' ? namespace : 'default',
    loadCredentials: async () => {
      const options: HttpsOptions = {};
      try {
        // Anew each time: it keeps the token of a plugin until the time it names, also when it is refused before.
        await load().applyToHTTPSOptions(options);
        const headers = { ...headersOf(options), ...(await userHeaders(user)) };
        return { tls: tlsOf(options), headers };
      } catch (cause) {
        throw withoutCredentials(user, cause);
      }
    },
  };
}
