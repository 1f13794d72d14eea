// SPDX-License-Identifier: Apache-2.0

import type { PodFacts } from '../../base/domain/actions/healing.ts';
import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';

interface EvictionOptions {
  readonly preconditions: { readonly uid?: string; readonly resourceVersion?: string };
  readonly dryRun: boolean;
}

/** Builds the Eviction request for a pod. */
export const eviction = (
  { namespace, name }: Pick<PodFacts, 'namespace' | 'name'>,
  { preconditions, dryRun }: EvictionOptions,
): ApiRequest => ({
  group: '',
  version: 'v1',
  resource: 'pods',
  namespace,
  name,
  dryRun,
  verb: 'create',
  subresource: 'eviction',
  body: {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name, namespace },
    deleteOptions: { preconditions },
  },
});
