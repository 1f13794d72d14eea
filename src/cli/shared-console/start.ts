// SPDX-License-Identifier: Apache-2.0
/** Puts the shared console together. It starts without the identity provider, the API server and the operator. */

import { readCredential } from '../../base/credential-file.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { VERSION } from '../../base/version.ts';
import { AUTH_PATHS } from '../../console/model/login.ts';
import type { Assets } from '../../console/model/protocol.ts';
import { Provider } from '../../console/shared/provider.ts';
import { parseKeys } from '../../console/shared/sealer.ts';
import { type SharedServer, startSharedServer } from '../../console/shared/server.ts';
import { Sessions } from '../../console/shared/sessions.ts';
import { guardedActions } from '../../control/registered.ts';
import type { Endpoint } from '../../kubernetes/client/transport/credentials.ts';
import {
  inClusterEndpoint,
  kubeconfigEndpoint,
} from '../../kubernetes/client/transport/kubeconfig.ts';
import type { Environment } from '../../kubernetes/client/transport/proxy-variables.ts';
import { EXIT, Failure } from '../exit.ts';
import { NamespaceRoutes } from '../ui/namespace-routes.ts';
import { providerFetch } from './provider-fetch.ts';
import type { Settings } from './settings.ts';
import { UserPool } from './user-pool.ts';

/** How often files are read again, and idle readings are freed. */
const UPKEEP_MS = 5_000;

interface Surroundings {
  readonly assets: Assets;
  readonly clock: Clock;
  readonly log: Log;
  readonly environment: Environment;
}

const endpointOf = (settings: Settings, environment: Environment): Promise<Endpoint> => {
  if (settings.kubeconfig !== undefined)
    return kubeconfigEndpoint({ path: settings.kubeconfig, environment, isSilent: true });
  const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = environment;
  if (host === '') throw new Failure(EXIT.usage, 'outside a pod, --kubeconfig is required');
  return inClusterEndpoint({ host, port, hasToken: settings.impersonation !== null });
};

/** @throws Failure */
const readFiles = async (settings: Settings) => {
  const read = async <T>(flag: string, path: string | undefined, parse: (text: string) => T) => {
    try {
      return parse(path === undefined ? '' : await readCredential(path));
    } catch (error) {
      throw new Failure(EXIT.usage, `cannot use --${flag} ${path}: ${(error as Error).message}`);
    }
  };
  const trimmed = (text: string) => text.trim();
  return {
    keys: await read('cookie-key-file', settings.cookieKeyFile, parseKeys),
    secret: await read('oidc-client-secret-file', settings.clientSecretFile, trimmed),
    ca: await read('oidc-ca-file', settings.issuerCaFile, trimmed),
  };
};

/** @throws Failure, HomeostatError */
export const startSharedConsole = async (
  settings: Settings,
  { assets, clock, log, environment }: Surroundings,
): Promise<SharedServer> => {
  const { origin, issuer, clientId, scopes, impersonation, operatorNamespace, traceUrl } = settings;
  let files = await readFiles(settings);
  const own = await endpointOf(settings, environment);
  const routes = new NamespaceRoutes({
    urls: settings.operatorUrls,
    caFile: settings.operatorCaFile ?? '',
  });
  const named = { program: 'kubectl homeostat', version: VERSION, actions: guardedActions };
  const users = new UserPool(own, {
    settings: {
      ...named,
      operatorNamespace,
      traceUrl,
      isShared: true,
      rolePrefix: settings.rolePrefix,
    },
    clusterName: settings.clusterName,
    routes,
    clock,
  });
  const client = {
    clientSecret: () => files.secret,
    fetch: providerFetch(() => files.ca, environment),
  };
  const redirectUri = origin + AUTH_PATHS.callback;
  const sessions = new Sessions(
    {
      keys: () => files.keys,
      audience: JSON.stringify([origin, issuer, clientId, impersonation]),
      durationMs: settings.sessionMs,
      impersonation,
    },
    new Provider({ issuer, clientId, scopes, redirectUri, ...client }, clock),
    clock,
  );
  const server = await startSharedServer({ origin, assets, sessions, users, log }, settings).catch(
    ({ message }: Error) => Promise.reject(new Failure(EXIT.usage, `cannot listen: ${message}`)),
  );
  const closed = new AbortController();
  const upkeep = async (): Promise<void> => {
    while (!closed.signal.aborted) {
      users.sweep();
      files = await readFiles(settings).catch(({ message }: Failure) => {
        log.warn('the console keeps the previous content of its files', { error: message });
        return files;
      });
      await clock.sleep(UPKEEP_MS, closed.signal);
    }
  };
  const kept = upkeep();
  return {
    ...server,
    close: async () => {
      await server.close();
      closed.abort();
      await Promise.all([kept, users.close(), routes.close()]);
    },
  };
};
