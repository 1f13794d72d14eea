// SPDX-License-Identifier: Apache-2.0
/** The cluster of a context. Source: client-go rest/url_utils.go, tools/clientcmd/validation.go and transport/transport.go. */
import type { Fields } from '../../../base/domain/runtime/json.ts';
import type { ServerFields } from './client-node.ts';
import type { Route } from './dispatcher.ts';
import { type Entry, isSet, pemOf, recordsOf, textOf, unusable } from './kubeconfig-entry.ts';
import type { Context } from './kubeconfig-files.ts';
import { type Environment, proxyFor } from './proxy-variables.ts';

const AUTHORITY = 'certificate-authority';
const INSECURE = 'insecure-skip-tls-verify';
const SCHEME = /^[a-z][a-z0-9+.-]*:\/\//i;
const PROXY = /^(https?|socks5h?):\/\/./i;
/** Under this name a cluster keeps what its plugin wants to know. */
const PLUGIN_CONFIG = 'client.authentication.k8s.io/exec';

const hasPem = (entry: Entry | undefined, name: string): boolean =>
  Boolean(entry?.fields[name] || entry?.fields[`${name}-data`]);

/** A server without a scheme is HTTPS if there is anything that only HTTPS needs. @throws HomeostatError */
export const routeOf = ({ cluster, user }: Context, environment: Environment): Route => {
  const given = textOf(cluster, 'server');
  const isTls =
    hasPem(cluster, AUTHORITY) || isSet(cluster, INSECURE) || hasPem(user, 'client-certificate');
  const url = SCHEME.test(given) ? given : `${isTls ? 'https' : 'http'}://${given}`;
  if (!/^https?:/i.test(url) || !URL.canParse(url)) {
    throw unusable(cluster, 'server', 'must be a URL such as https://10.0.0.1:6443');
  }
  const own = textOf(cluster, 'proxy-url');
  if (own !== '' && !(PROXY.test(own) && URL.canParse(own))) {
    throw unusable(cluster, 'proxy-url', 'must be a URL such as http://proxy:3128');
  }
  const proxyUrl = own || proxyFor(url, environment);
  return { server: url.replace(/\/$/, ''), ...(proxyUrl && { proxyUrl }) };
};

/** How the server is verified. @throws HomeostatError */
export const serverTlsOf = async (cluster: Entry): Promise<ServerFields> => {
  const ca = await pemOf(cluster, AUTHORITY);
  const isInsecure = isSet(cluster, INSECURE);
  if (ca && isInsecure)
    throw unusable(cluster, INSECURE, `and ${AUTHORITY} are both set: remove one`);
  return {
    caData: ca?.toString('base64') ?? '',
    tlsServerName: textOf(cluster, 'tls-server-name'),
    skipTLSVerify: isInsecure,
  };
};

/** Returns the cluster information for a plugin with `provideClusterInfo`. */
export const clusterInfoOf = async (cluster: Entry): Promise<Fields> => ({
  server: cluster.fields['server'],
  'tls-server-name': cluster.fields['tls-server-name'],
  [INSECURE]: isSet(cluster, INSECURE) || undefined,
  [`${AUTHORITY}-data`]: (await pemOf(cluster, AUTHORITY))?.toString('base64'),
  'proxy-url': cluster.fields['proxy-url'],
  config:
    recordsOf(cluster.fields['extensions']).find(({ name }) => name === PLUGIN_CONFIG)?.[
      'extension'
    ] ?? null,
});
