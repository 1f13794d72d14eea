// SPDX-License-Identifier: Apache-2.0
/** The user of a context. Source: client-go tools/clientcmd/client_config.go and validation.go. */

import type { UserFields } from './client-node.ts';
import { type Plugin, type PluginHost, pluginLogin } from './credential-plugin.ts';
import type { Credentials, Login } from './credentials.ts';
import { clusterInfoOf, serverTlsOf } from './kubeconfig-cluster.ts';
import {
  below,
  configError,
  type Entry,
  fileOf,
  isSet,
  pathOf,
  pemOf,
  recordsOf,
  textOf,
  textsOf,
  unusable,
} from './kubeconfig-entry.ts';
import type { Context } from './kubeconfig-files.ts';

/** What the files say about a user, and how the server is verified. */
export interface User extends Credentials {
  /** Gets the rest from a credential plugin or an OIDC issuer; absent: nothing more is needed. */
  readonly login?: (host: PluginHost) => Promise<Login>;
}

/** Headers by which the API server takes us for somebody else (apiserver: pkg/endpoints/filters/impersonation.go). */
const impersonation = (user: Entry): Credentials['headers'] => {
  const name = textOf(user, 'as');
  const uid = textOf(user, 'as-uid');
  const groups = textsOf(user, 'as-groups');
  const extra = below(user, 'as-user-extra');
  const keys = Object.keys(extra.fields);
  if (name === '') {
    // Left out they would let us act with more rights than somebody meant us to have.
    const field = [uid && 'as-uid', groups[0] && 'as-groups', keys[0] && 'as-user-extra'].find(
      Boolean,
    );
    if (field) throw unusable(user, field, 'needs `as`, which names the user');
    return {};
  }
  return {
    'impersonate-user': name,
    ...(uid === '' ? {} : { 'impersonate-uid': uid }),
    ...(groups.length === 0 ? {} : { 'impersonate-group': groups }),
    ...Object.fromEntries(
      keys.map((key) => [
        `impersonate-extra-${encodeURIComponent(key).toLowerCase()}`,
        textsOf(extra, key),
      ]),
    ),
  };
};

/** `tokenFile` wins over `token`, unless it cannot be read. */
const tokenOf = async (user: Entry): Promise<string> => {
  const token = textOf(user, 'token');
  if (textOf(user, 'tokenFile') === '') return token;
  const read = fileOf(user, 'tokenFile').then(String);
  return (await (token === '' ? read : read.catch(() => token))).trim() || token;
};

const authorizationOf = async (user: Entry): Promise<UserFields> => {
  const [token, name] = [await tokenOf(user), textOf(user, 'username')];
  if (token && name) throw unusable(user, 'token', 'and username are both set: remove one');
  return { token: token.trim(), username: name, password: textOf(user, 'password') };
};

const certificateOf = async (user: Entry): Promise<UserFields> => {
  const cert = await pemOf(user, 'client-certificate');
  if (cert === undefined) return {};
  const key = await pemOf(user, 'client-key');
  if (key === undefined) throw unusable(user, 'client-certificate', 'needs client-key');
  return { certData: cert.toString('base64'), keyData: key.toString('base64') };
};

const oneOf = (entry: Entry, name: string, values: readonly string[]): string => {
  const value = textOf(entry, name);
  if (value === '' || values.includes(value)) return value;
  throw unusable(entry, name, `must be one of ${values.join(', ')}`);
};

const pluginOf = async (exec: Entry, cluster: Entry): Promise<Plugin> => {
  const command = textOf(exec, 'command');
  if (command === '') throw unusable(exec, 'command', 'is missing');
  const variables = recordsOf(exec.fields['env']).map(({ name, value }) => [
    name,
    String(value ?? ''),
  ]);
  const versions = ['v1', 'v1beta1'].map((each) => `client.authentication.k8s.io/${each}`);
  return {
    // A command without a slash is looked for in PATH.
    command: command.includes('/') ? pathOf(exec, 'command') : command,
    args: textsOf(exec, 'args'),
    env: Object.fromEntries(variables),
    apiVersion: oneOf(exec, 'apiVersion', versions),
    interactiveMode: oneOf(exec, 'interactiveMode', ['Never', 'IfAvailable', 'Always']),
    installHint: textOf(exec, 'installHint'),
    cluster: isSet(exec, 'provideClusterInfo') ? await clusterInfoOf(cluster) : undefined,
  };
};

const loginOf = async (user: Entry, { cluster, userName }: Context): Promise<User['login']> => {
  const hasProvider = Boolean(user.fields['auth-provider']);
  if (user.fields['exec']) {
    if (hasProvider) throw unusable(user, 'exec', 'and auth-provider are both set: remove one');
    const plugin = await pluginOf(below(user, 'exec'), cluster);
    return (host) => pluginLogin(plugin, host);
  }
  if (!hasProvider) return undefined;
  const provider = below(user, 'auth-provider');
  const name = textOf(provider, 'name');
  if (name !== 'oidc') {
    const why = `${name} was removed in Kubernetes 1.26: use \`exec\` with a plugin such as gke-gcloud-auth-plugin or kubelogin`;
    throw unusable(user, 'auth-provider', why);
  }
  const config = { ...below(provider, 'config'), user: userName };
  // Few kubeconfigs need its libraries, so the plugin starts without them.
  return async ({ environment = {} }) =>
    (await import('./oidc-login.ts')).oidcLogin(config, environment);
};

/**
 * Reads the user of a context, and runs nothing. Like kubectl, it sends no credentials without TLS.
 * @throws HomeostatError `HOMEO_KUBE_CONFIG`
 */
export const userOf = async (context: Context, server: string): Promise<User> => {
  const { cluster, user, userName } = context;
  if (!/^https:/i.test(server)) return { tls: {}, headers: user ? impersonation(user) : {} };
  if (user === undefined && userName !== '') {
    throw configError(`the context names the user "${userName}", which does not exist`);
  }
  const own = user ? { ...(await authorizationOf(user)), ...(await certificateOf(user)) } : {};
  const { staticCredentials } = await import('./client-node.ts');
  const { tls, headers } = await staticCredentials(
    { server, ...(await serverTlsOf(cluster)) },
    own,
  );
  if (user === undefined) return { tls, headers };
  const login = await loginOf(user, context);
  const isComplete = 'authorization' in headers || (tls.cert !== undefined && user.fields['exec']);
  return {
    tls,
    headers: { ...headers, ...impersonation(user) },
    ...(login && !isComplete ? { login } : {}),
  };
};
