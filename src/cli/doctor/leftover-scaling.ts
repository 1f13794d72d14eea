// SPDX-License-Identifier: Apache-2.0
/**
 * Finds changes of `autoscale` that no operator will undo, because none runs or it no longer watches the namespace.
 * These are a raised minimum on an autoscaler (a replica floor), and a changed number of replicas.
 */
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

/** A running operator restores the original minimum within this time after a floor expires. */
const GRACE_MS = 60_000;

/** Reads all namespaces, or else the user's own. */
const listVisible = async (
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

const expiredFloorFindings = (scaler: Scaler, nowMs: number): readonly Finding[] => {
  const owner = scalerAsOwner(scaler);
  const { floor, value, bounds, text, place } = owner;
  if (floor === null || isKedasOwn(scaler.raw)) return [];
  if (nowMs - Date.parse(floor.until) < GRACE_MS) return [];
  const says = `the replica floor on ${text} in ${place.namespace} expired at ${floor.until}, and no operator has restored the original minimum`;
  const undo = undoCommand(owner, { before: bounds?.min ?? value, value });
  return [{ state: 'problem', says, mend: [undo] }];
};

const heldReplicaFindings = (hold: ReplicaHold): readonly Finding[] => {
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
export const leftoverScaling: Check = async (context) => {
  const { cluster } = context;
  const { watched } = await installationOf(context);
  const [holds, ...scalers] = await Promise.all([
    listVisible(cluster, HOLDS),
    ...SCALERS.map(({ place }) => listVisible(cluster, place, `${HELD}=true`)),
  ]);
  const floors = SCALERS.flatMap((type, index) =>
    (scalers[index]?.items ?? []).flatMap((raw) => expiredFloorFindings({ type, raw }, Date.now())),
  );
  const unwatchedHolds = holds.items
    .flatMap((raw) => parseReplicaHold(raw) ?? [])
    .filter(({ metadata }) => watched.length > 0 && !watched.includes(metadata.namespace));
  const findings = [...floors, ...unwatchedHolds.flatMap(heldReplicaFindings)];
  const unread = [holds, ...scalers].find(({ missing }) => missing !== '');
  if (unread === undefined) return findings;
  const says = `cannot check for leftover replica floors: ${unread.missing}`;
  return [...findings, { state: 'unknown', says }];
};
