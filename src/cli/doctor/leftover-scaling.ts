// SPDX-License-Identifier: Apache-2.0
/** Finds what `autoscale` changed and no operator undoes: none runs, or it no longer watches the namespace. */
import { HOLDS, heldReplicas, type ReplicaHold } from '../../api/replica-hold.ts';
import { undoCommand } from '../../base/domain/actions/scaling.ts';
import { HELD } from '../../base/domain/cluster/marks.ts';
import type { ResourceType } from '../../kubernetes/client/resource.ts';
import { parseReplicaHold } from '../../kubernetes/objects/parse-kinds.ts';
import {
  groupVersionOf,
  isKedasOwn,
  SCALERS,
  type Scaler,
  scalerAsOwner,
} from '../../kubernetes/objects/replica-owner.ts';
import type { Cluster, Reading } from '../cluster.ts';
import type { Check, Finding } from './check.ts';
import { installationOf } from './installation.ts';

/** A leader returns an expired floor sooner than this. */
const GRACE_MS = 60_000;

/** Reads all namespaces, or else the user's own. */
const read = async (
  cluster: Cluster,
  place: Omit<ResourceType, 'kind' | 'namespaced'>,
  labelSelector?: string,
): Promise<Reading> => {
  const query = {
    type: { ...place, kind: '', namespaced: true },
    ...(labelSelector && { labelSelector }),
  };
  const all = await cluster.list(query);
  return all.missing === '' ? all : cluster.list({ ...query, namespace: cluster.namespace });
};

const ofFloor = (scaler: Scaler, nowMs: number): readonly Finding[] => {
  const owner = scalerAsOwner(scaler);
  const { floor, value, bounds, text, place } = owner;
  if (floor === null || isKedasOwn(scaler.raw) || nowMs - Date.parse(floor.until) < GRACE_MS)
    return [];
  const says = `the replica floor on ${text} in ${place.namespace} expired at ${floor.until}, and no operator has restored the original minimum`;
  const mend = [undoCommand(owner, { before: bounds?.min ?? value, value })];
  return [{ state: 'problem', says, mend }];
};

const ofReplicas = (hold: ReplicaHold): readonly Finding[] => {
  const [held] = heldReplicas(hold);
  if (held === undefined || held.value === held.before) return [];
  const { namespace, name } = hold.metadata;
  const { apiVersion, kind, name: workload } = hold.spec.workload;
  const says = `${kind} ${workload} in ${namespace} was scaled from ${held.before} to ${held.value}, and the operator no longer watches that namespace`;
  const place = {
    ...groupVersionOf(apiVersion),
    resource: kind.toLowerCase(),
    namespace,
    name: workload,
  };
  const undo = undoCommand({ place: { ...place, subresource: 'scale' }, field: 'replicas' }, held);
  return [
    { state: 'problem', says, mend: [undo, `kubectl delete replicahold ${name} -n ${namespace}`] },
  ];
};

/** Reports each leftover with the command that undoes it, and nothing when there is none. */
export const leftoverScaling: Check = async (patient) => {
  const { cluster } = patient;
  const { watched } = await installationOf(patient);
  const [holds, ...scalers] = await Promise.all([
    read(cluster, HOLDS),
    ...SCALERS.map(({ place }) => read(cluster, place, `${HELD}=true`)),
  ]);
  const unread = [holds, ...scalers].find(({ missing }) => missing !== '');
  return [
    ...SCALERS.flatMap((type, index) =>
      (scalers[index]?.items ?? []).flatMap((raw) => ofFloor({ type, raw }, Date.now())),
    ),
    ...holds.items
      .flatMap((raw) => parseReplicaHold(raw) ?? [])
      .filter(({ metadata }) => watched.length > 0 && !watched.includes(metadata.namespace))
      .flatMap(ofReplicas),
    ...(unread === undefined
      ? []
      : [
          {
            state: 'unknown',
            says: `cannot check for leftover replica floors: ${unread.missing}`,
          } as const,
        ]),
  ];
};
