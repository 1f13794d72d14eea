// SPDX-License-Identifier: Apache-2.0
/** ResourceQuotas on memory, and what the API server checks in a resize. */
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import { type ModelApiServer, PODS } from '../../../src/offline/simulate/api-server.ts';
import { containersOf, mibOf, podMiB } from './node-memory.ts';
import type { Json } from './objects.ts';

export const QUOTAS = { group: '', resource: 'resourcequotas' } as const;
const AMOUNTS = ['requests', 'limits'] as const;

const usedMiB = (server: ModelApiServer, { metadata }: Json, of: 'requests' | 'limits'): number =>
  server
    .peek(PODS)
    .filter((pod) => pod.metadata.namespace === metadata.namespace)
    .reduce((sum, { spec }) => sum + podMiB(spec, of), 0);

export const syncQuotas = (server: ModelApiServer): void => {
  for (const { metadata } of server.peek(QUOTAS))
    server.update(QUOTAS, metadata, (quota) => {
      const used = AMOUNTS.map((of) => [`${of}.memory`, `${usedMiB(server, quota, of)}Mi`]);
      quota.status = { hard: quota.spec.hard, used: Object.fromEntries(used) };
    });
};

/** Returns whether the quotas admit a pod with this spec, which may take the place of another. */
export const fitsQuotas = (
  server: ModelApiServer,
  namespace: string | undefined,
  spec: Json,
  replaced: Json = { containers: [] },
): boolean =>
  server
    .peek(QUOTAS)
    .filter((quota) => quota.metadata.namespace === namespace)
    .every((quota) =>
      AMOUNTS.every((of) => {
        const hard = quota.spec.hard[`${of}.memory`];
        const added = podMiB(spec, of) - podMiB(replaced, of);
        return hard === undefined || usedMiB(server, quota, of) + added <= mibOf(hard);
      }),
    );

export const qosClassOf = (spec: Json): string =>
  containersOf(spec).every(
    ({ resources: { limits = {}, requests = limits } = {} as Json }) =>
      limits.cpu !== undefined &&
      limits.cpu === requests.cpu &&
      mibOf(limits.memory) === mibOf(requests.memory),
  )
    ? 'Guaranteed'
    : 'Burstable';

export const resizeRefusalOf = (server: ModelApiServer, request: ApiRequest) => {
  if (request.subresource !== 'resize') return undefined;
  const answer = server.handle('admission', { ...request, dryRun: true });
  if (answer.kind !== 'ok') return undefined;
  const { metadata, spec } = answer.body as Json;
  const before = server.find(PODS, metadata)!.spec;
  if (qosClassOf(spec) !== qosClassOf(before))
    return refuse(422, 'Invalid', 'a resize may not change the QoS class');
  return fitsQuotas(server, metadata.namespace, spec, before)
    ? undefined
    : refuse(403, 'Forbidden', `pods "${metadata.name}" is forbidden: exceeded quota: team`);
};
