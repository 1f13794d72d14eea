// SPDX-License-Identifier: Apache-2.0
/**
 * Says which kinds of change a revert can undo, and which parts of each object it restores. Nothing else is ever
 * written.
 */

import { collectionOf, isHealable } from '../../../../base/domain/cluster/workload-kinds.ts';
import type {
  ChangeKind,
  ObjectName,
  ObservedChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { LAST_APPLIED } from '../../../../kubernetes/objects/replica-owner.ts';

interface Adapter {
  /** The parts of the object that are restored. */
  readonly parts: readonly (readonly string[])[];
  /** Whether this change can be undone. @param healthy the manifest to return to */
  accepts(change: ObservedChange, healthy: unknown): boolean;
}

/**
 * Whether a Service is reachable only inside the cluster. No other deleted Service is created again, since that would
 * open a port to the outside, or order a load balancer.
 */
const isInternalService = (manifest: unknown): boolean =>
  (at(manifest, 'spec', 'type') ?? 'ClusterIP') === 'ClusterIP' &&
  listAt(manifest, 'spec', 'externalIPs').length === 0;

/** A kind of change that has no row here is never undone. */
export const ADAPTERS: Readonly<Partial<Record<ChangeKind, Adapter>>> = {
  ConfigMap: { parts: [['data'], ['binaryData']], accepts: () => true },
  Service: {
    parts: [
      ['spec', 'selector'],
      ['spec', 'ports'],
    ],
    accepts: ({ operation, fields }, healthy) =>
      // An edit is accepted only if it changed nothing but the selector and the ports, which are all that is restored.
      operation === 'Deleted'
        ? isInternalService(healthy)
        : fields.every(({ path }) => /^spec\.(selector|ports)/.test(path)),
  },
  Replicas: { parts: [['spec', 'replicas']], accepts: () => true },
  Template: { parts: [['spec', 'template']], accepts: ({ operation }) => operation !== 'Deleted' },
};

export const isRevertibleWorkload = (kind: string): boolean => isHealable(kind);

/** Returns where the API server keeps an object. */
export const placeOf = ({ kind, namespace, name }: ObjectName) => ({
  ...(kind === 'ConfigMap' || kind === 'Service'
    ? { group: '', version: 'v1', resource: `${kind.toLowerCase()}s` }
    : collectionOf(kind)),
  namespace,
  name,
});

/** Returns the HorizontalPodAutoscaler that scales a workload; `undefined` if there is none. */
export const autoscalerOf = (
  { kind, name }: ObjectName,
  autoscalers: readonly unknown[],
): unknown =>
  autoscalers.find((each) => {
    const target = at(each, 'spec', 'scaleTargetRef');
    return at(target, 'kind') === kind && at(target, 'name') === name;
  });

const picked = (raw: unknown, ...names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, at(raw, name)]));

/** Reduces an object to what is needed to restore it, and to know who owns it. */
export const manifestOf = (kind: string, raw: unknown): object => {
  const metadata = at(raw, 'metadata');
  const spec = at(raw, 'spec');
  if (isRevertibleWorkload(kind))
    return {
      metadata: { annotations: picked(at(metadata, 'annotations'), LAST_APPLIED) },
      spec: picked(spec, 'template', 'replicas'),
    };
  // A cluster IP that Kubernetes allocated is dropped, since another Service may have it by the time this one is
  // created again. An IP that the user's manifest sets is kept: the field is immutable, so the next deploy would fail
  // on any other. The manifest sets it if the Service is headless, or if a field manager owns the field.
  const setsOwnAddress =
    textAt(spec, 'clusterIP') === 'None' ||
    listAt(metadata, 'managedFields').some((each) =>
      ['f:clusterIP', 'f:clusterIPs'].some((field) => at(each, 'fieldsV1', 'f:spec', field)),
    );
  const { clusterIP: _, clusterIPs: __, ...withoutAddress } = Object(spec);
  return {
    apiVersion: 'v1',
    kind,
    metadata: picked(metadata, 'labels', 'annotations', 'ownerReferences', 'managedFields'),
    ...(kind === 'Service'
      ? { spec: setsOwnAddress ? spec : withoutAddress }
      : picked(raw, 'data', 'binaryData', 'immutable')),
  };
};
