// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';

type Fields = Readonly<Record<string, unknown>>;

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
export const withExecInfo = async (user: Fields, cluster: Fields): Promise<Fields> => {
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
