// SPDX-License-Identifier: Apache-2.0
/** Connects the model endpoint to the settings and to the API server. */
import type { CaseReader } from '../control/investigator/case-file/case-file.ts';
import { configMapsUsedBy } from '../control/investigator/case-file/members.ts';
import { apiReader } from '../control/investigator/case-file/reader.ts';
import { askModel } from '../control/investigator/endpoint/client.ts';
import type { ModelEndpoint } from '../control/investigator/endpoint/ports.ts';
import { isNotFound } from '../kubernetes/client/api-error.ts';
import { BUILT_IN, type KubeObject, objectPath } from '../kubernetes/client/resource.ts';
import type { Transport } from '../kubernetes/client/transport/transport.ts';
import { textAt } from '../kubernetes/objects/raw-json.ts';
import type { Config } from './config.ts';

const SELF_REVIEW = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
/** Each may have 1 MiB, and no tenant may fill the operator's memory. */
const MAX_CONFIG_MAPS = 48;

const unread = (reason: string): Promise<never> =>
  Promise.reject(Object.assign(new Error(reason), { reason }));

/** Keeps to what the operator reads without a model: the ConfigMaps that pods refer to, and logs only on request. */
const readerOf = ({ readPodLogs }: Config, transport: Transport): CaseReader => {
  const reader = apiReader(transport);
  const configMaps = async (namespace: string): Promise<readonly KubeObject[]> => {
    const pods = await reader.list(BUILT_IN.pods, namespace);
    const names = new Set(pods.flatMap((pod) => configMapsUsedBy({ raw: undefined, pods: [pod] })));
    if (names.size > MAX_CONFIG_MAPS) return unread('too many');
    const reads = [...names].map((name) =>
      transport
        .request({ method: 'GET', path: objectPath(BUILT_IN.configMaps, { namespace, name }) })
        .then(({ body }) => [body as KubeObject])
        .catch((error: unknown) => (isNotFound(error) ? [] : Promise.reject(error))),
    );
    return (await Promise.all(reads)).flat();
  };
  return {
    ...reader,
    list: (type, namespace) =>
      type.kind === 'ConfigMap' ? configMaps(namespace) : reader.list(type, namespace),
    // RBAC alone does not decide: `rbac.rollback` grants logs too, but only to search them.
    log: (from) => (readPodLogs ? reader.log(from) : unread('`readPodLogs` is off')),
  };
};

export const modelEndpoint = (config: Config, transport: Transport): ModelEndpoint | undefined => {
  const { modelUrl: url, modelTokenFile: tokenFile, modelTimeout: timeoutMs } = config;
  if (url === '') return undefined;
  return {
    name: config.modelName,
    dailyCalls: config.modelDailyCalls,
    reader: readerOf(config, transport),
    proposer: async () => {
      const { body } = await transport.request({ method: 'POST', path: SELF_REVIEW, body: {} });
      return textAt(body, 'status', 'userInfo', 'username');
    },
    ask: (request, signal) => askModel({ url, tokenFile, timeoutMs }, request, signal),
  };
};
