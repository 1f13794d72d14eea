// SPDX-License-Identifier: Apache-2.0
/**
 * What client-go makes of a cluster and a user where client-node does something else: it fills in, or refuses by the
 * name of the field what would fail later for a reason that leads nowhere.
 * Source: client-go rest/url_utils.go and tools/clientcmd/validation.go.
 */

import type { Fields } from '../../../base/domain/json.ts';
import { HomeostatError } from '../../../base/errors.ts';

const unusable = (field: string, says: string): HomeostatError =>
  new HomeostatError('HOMEO_KUBE_CONFIG', { details: { detail: `${field} ${says}` } });

const TLS = ['certificate-authority', 'certificate-authority-data', 'insecure-skip-tls-verify'];
const CERTIFICATE = ['client-certificate', 'client-certificate-data'];
const SCHEME = /^[a-z][a-z0-9+.-]*:\/\//i;
const PROXY = /^(https?|socks5h?):\/\/./i;

/** The address of a server; without a scheme it is HTTPS where there is anything that only HTTPS needs. */
const serverOf = (cluster: Fields, user: Fields): unknown => {
  const { server } = cluster;
  if (typeof server !== 'string' || server === '') return server;
  const isTls = TLS.some((name) => cluster[name]) || CERTIFICATE.some((name) => user[name]);
  const url = SCHEME.test(server) ? server : `${isTls ? 'https' : 'http'}://${server}`;
  if (URL.canParse(url)) return url;
  throw unusable('clusters[].cluster.server', 'must be a URL such as https://10.0.0.1:6443');
};

/** A cluster that client-node can use. @throws HomeostatError `HOMEO_KUBE_CONFIG` */
export const usableCluster = (cluster: Fields, user: Fields): Fields => {
  const proxy = cluster['proxy-url'];
  if (proxy && !(PROXY.test(String(proxy)) && URL.canParse(String(proxy)))) {
    throw unusable('clusters[].cluster.proxy-url', 'must be a URL such as http://proxy:3128');
  }
  const authority = cluster['certificate-authority-data'];
  if (authority && !/^[A-Za-z0-9+/=\s]+$/.test(String(authority))) {
    throw unusable(
      'clusters[].cluster.certificate-authority-data',
      'must be base64, as `base64 -w0 ca.crt` prints it; a file is named by `certificate-authority`',
    );
  }
  return { ...cluster, server: serverOf(cluster, user) };
};

/** A user that client-node can use. @throws HomeostatError `HOMEO_KUBE_CONFIG` */
export const usableUser = (user: Fields): Fields => {
  const provider = user['auth-provider'] as Fields | null | undefined;
  if (provider && !provider['config']) {
    throw unusable(
      'users[].user.auth-provider',
      `${String(provider['name'])} has no \`config\`; Kubernetes 1.26 removed such providers: use \`exec\` with a plugin such as gke-gcloud-auth-plugin or kubelogin`,
    );
  }
  // Else it would send the word "undefined".
  return user['username'] ? { ...user, password: user['password'] ?? '' } : user;
};
