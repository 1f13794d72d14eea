// SPDX-License-Identifier: Apache-2.0
/** Undoes scaling after a floor expires, a policy is deleted, or the operator is uninstalled. */
import { HOLDS, heldReplicas, type ReplicaHold } from '../../../api/replica-hold.ts';
import { type Floor, undoCommand } from '../../../base/domain/actions/scaling.ts';
import type { EventSink } from '../../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import { HELM_CONFLICT } from '../../../kubernetes/objects/helm-fields.ts';
import { type Scaler, scalerAsOwner } from '../../../kubernetes/objects/replica-owner.ts';
import type { ReadPorts } from '../../gather/reads.ts';
import { handBackRequest, writeOwner } from './hand-back.ts';
import { readScalable, readScalers } from './read.ts';
import { withoutFloor } from './write.ts';

type Ports = ReadPorts & { readonly log: Log; readonly events?: EventSink };

const reportLeftOver = ({ events }: Ports, regarding: WorkloadRef, note: string): void =>
  events?.emit({
    type: 'Warning',
    reason: 'ScalingLeftOver',
    action: 'autoscale',
    note: note.slice(0, 1024),
    regarding,
  });

/** Returns whether an autoscaler has a floor, or a field that is still to be handed back. */
export const needsRelease = (scaler: Scaler): boolean =>
  scalerAsOwner(scaler).floor !== null || handBackRequest(scaler) !== null;

/** @returns a description of what failed; `null`: nothing */
const releaseFloor = async (
  ports: Ports,
  scaler: Scaler,
  isOver: (floor: Floor) => boolean,
): Promise<string | null> => {
  const owner = scalerAsOwner(scaler);
  const { floor, field, value, uid, place } = owner;
  const { namespace = '', name = '' } = place;
  const entity = `${owner.text} in ${namespace}`;
  if (floor === null || !isOver(floor)) {
    const request = handBackRequest(scaler);
    const reply = request && (await ports.cluster.send(request));
    return reply === null || reply.kind === 'ok'
      ? null
      : `\`spec.${field}\` of ${entity} could not be handed back to its field manager, so a server-side apply may need --force-conflicts once: ${reply.message}`;
  }
  const plain = withoutFloor(owner);
  const reply = await writeOwner(ports, plain);
  if (reply.kind === 'ok') {
    ports.log.info('a floor was removed', { entity });
    return null;
  }
  const command = undoCommand(owner, { before: plain.value, value });
  const note = `the floor on ${entity} could not be removed (${reply.message.slice(0, 300)}); ${HELM_CONFLICT}. To remove it: ${command}`;
  if (reply.kind === 'refused' && reply.status !== 409) {
    const kind = scaler.type.apiKind;
    const regarding = { apiVersion: `${place.group}/${place.version}`, kind, namespace, name, uid };
    reportLeftOver(ports, regarding, note);
  }
  return note;
};

/**
 * Removes floors and hands fields back, using only the autoscalers: no ReplicaHold or policy is needed.
 * @param namespace defaults to all namespaces
 * @returns descriptions of what failed
 */
export const releaseFloors = async (
  ports: Ports,
  isOver: (floor: Floor) => boolean,
  namespace?: string,
): Promise<readonly string[]> => {
  const found = await readScalers(ports, namespace === undefined ? {} : { namespace });
  if (found.kind === 'unknown') return [found.missing];
  const left: string[] = [];
  for (const scaler of found.value) {
    const failure = await releaseFloor(ports, scaler, isOver);
    if (failure !== null) left.push(failure);
  }
  return left;
};

/**
 * Restores the replicas that Homeostat removed. Replicas that it added stay, as they do when an HPA is deleted, and are
 * reported: nothing would add them again, and the load may be at its peak.
 * @returns descriptions of what failed
 */
export const releaseReplicas = async (
  ports: Ports,
  hold: ReplicaHold,
): Promise<readonly string[]> => {
  const candidates = heldReplicas(hold);
  if (candidates.length === 0) return [];
  const regarding = { ...hold.spec.workload, namespace: hold.metadata.namespace };
  const entity = `${regarding.kind} ${regarding.name} in ${regarding.namespace}`;
  const read = await readScalable(ports, regarding);
  if (read.kind === 'unknown') {
    const undo =
      hold.status?.undo === undefined
        ? ''
        : `; ${HELM_CONFLICT}. To restore them: ${hold.status.undo}`;
    return [`the replicas of ${entity} could not be read (${read.missing})${undo}`];
  }
  const owner = read.value?.itself;
  if (owner?.uid !== regarding.uid || owner.deployed === 'ServerSide') return [];
  const held = candidates.find(({ value }) => value === owner.value);
  if (held === undefined || held.value === held.before) return [];
  const reply =
    held.value < held.before
      ? await writeOwner(ports, { ...owner, value: held.before, isSet: true })
      : null;
  if (reply?.kind === 'ok') return [];
  const why = reply === null ? 'the load may need them' : reply.message.slice(0, 300);
  const note = `${entity} keeps ${held.value} replicas instead of its own ${held.before} (${why}); ${HELM_CONFLICT}. To restore them: ${undoCommand(owner, held)}`;
  reportLeftOver(ports, regarding, note);
  if (reply !== null) return [note];
  ports.log.warn('added replicas were left in place', { entity, detail: note });
  return [];
};

/** Releases the replicas of a ReplicaHold, then deletes it. @returns descriptions of what failed */
export const endHold = async (ports: Ports, hold: ReplicaHold): Promise<readonly string[]> => {
  const left = await releaseReplicas(ports, hold);
  if (left.length > 0) return left;
  const { namespace, name, uid } = hold.metadata;
  const body = { preconditions: { uid } };
  const reply = await ports.cluster.send({ verb: 'delete', ...HOLDS, namespace, name, body });
  const isGone = reply.kind === 'ok' || (reply.kind === 'refused' && reply.status === 404);
  const { overwritten, owner } = hold.status ?? {};
  if (isGone && overwritten !== undefined) {
    const note = `${owner} in ${namespace} was scaled down while Homeostat had set it to ${overwritten.values.join(', later ')}, and is no longer watched. If that value is restored, set it to its own ${overwritten.before}`;
    reportLeftOver(ports, { ...hold.spec.workload, namespace }, note);
    ports.log.warn('another tool may restore replicas that autoscale had set', { detail: note });
  }
  return isGone ? [] : [`ReplicaHold ${namespace}/${name}: ${reply.message}`];
};
