// SPDX-License-Identifier: Apache-2.0
/** One adapter for each kind of change that can be reverted. Nothing else is ever written. */

import type { ChangeKind, ObjectName, ObservedChange } from '../../../../base/domain/change.ts';
import {
  collectionOf,
  hasReplicas,
  isUndoneByAbort,
} from '../../../../base/domain/workload-kinds.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';

interface Adapter {
  /** The parts of the object that are restored. */
  readonly parts: readonly (readonly string[])[];
  /** @param healthy the manifest to return to */
  accepts(change: ObservedChange, healthy: unknown): boolean;
}

export const ADAPTERS: Readonly<Partial<Record<ChangeKind, Adapter>>> = {
  ConfigMap: { parts: [['data'], ['binaryData']], accepts: () => true },
  Service: {
    parts: [
      ['spec', 'selector'],
      ['spec', 'ports'],
    ],
    // Any other type would open a port to the outside, or order a load balancer.
    accepts: ({ operation, fields }, healthy) =>
      operation === 'Deleted'
        ? (at(healthy, 'spec', 'type') ?? 'ClusterIP') === 'ClusterIP' &&
          listAt(healthy, 'spec', 'externalIPs').length === 0
        : fields.every(({ path }) => /^spec\.(selector|ports)/.test(path)),
  },
  Replicas: { parts: [['spec', 'replicas']], accepts: ({ fields }) => fields[0]?.to === '0' },
  Template: { parts: [['spec', 'template']], accepts: ({ operation }) => operation !== 'Deleted' },
};

export const isRevertibleWorkload = (kind: string): boolean =>
  hasReplicas(kind) && !isUndoneByAbort(kind);

export const placeOf = ({ kind, namespace, name }: ObjectName) => ({
  ...(kind === 'ConfigMap' || kind === 'Service'
    ? { group: '', version: 'v1', resource: `${kind.toLowerCase()}s` }
    : collectionOf(kind)),
  namespace,
  name,
});

const picked = (raw: unknown, ...names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, at(raw, name)]));

/** Reduces an object to what is needed to restore it, and to know who owns it. */
export const manifestOf = (kind: string, raw: unknown): object => {
  const [metadata, spec] = [at(raw, 'metadata'), at(raw, 'spec')];
  if (isRevertibleWorkload(kind)) return { spec: picked(spec, 'template', 'replicas') };
  // Its address may have gone to another Service.
  const { clusterIP: _, clusterIPs: __, ...withoutAddress } = Object(spec);
  return {
    apiVersion: 'v1',
    kind,
    metadata: picked(metadata, 'labels', 'annotations', 'ownerReferences', 'managedFields'),
    ...(kind === 'Service'
      ? { spec: textAt(spec, 'clusterIP') === 'None' ? spec : withoutAddress }
      : picked(raw, 'data', 'binaryData', 'immutable')),
  };
};
