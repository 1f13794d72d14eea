// SPDX-License-Identifier: Apache-2.0
/** An operator that, like CloudNativePG, owns numbered pods directly, gives them no revision label, and replaces one at a time. */
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import {
  type Api,
  isActive,
  isOwnedBy,
  isReady,
  markDeleted,
  ownedBy,
  SPEC_HASH,
  templateHashOf,
} from './objects.ts';

export const syncDatabase = (
  { server, clock }: Api,
  owner: ModelObject,
  hash: string,
  serial: (() => number) | null,
): void => {
  const { replicas, template } = owner.spec;
  const pods = server.peek(PODS).filter((pod) => isOwnedBy(pod, owner));
  const name = Array.from({ length: replicas }, (_, at) => `${owner.metadata.name}-${at + 1}`).find(
    (each) => pods.every(({ metadata }) => metadata.name !== each),
  );
  if (name !== undefined && serial?.())
    server.put(PODS, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        ...template.metadata,
        name,
        namespace: owner.metadata.namespace,
        annotations: { [SPEC_HASH]: hash },
        ownerReferences: ownedBy(owner),
      },
      spec: template.spec,
      status: { phase: 'Pending' },
    });
  const outdated = pods.findLast((pod) => templateHashOf(pod) !== hash);
  if (name === undefined && outdated && pods.every((pod) => isActive(pod) && isReady(pod)))
    server.update(PODS, outdated.metadata, (pod) => markDeleted(pod, clock.wallMs()));
};
