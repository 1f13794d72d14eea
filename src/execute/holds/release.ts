// SPDX-License-Identifier: Apache-2.0
/** Gives back what nobody holds any more: after an expiry, the end of a policy, or of the installation. */
import { HOLDS, type ReplicaHold } from '../../api/replica-hold.ts';
import { HELD } from '../../domain/marks.ts';
import type { Floor } from '../../domain/scaling.ts';
import type { Log } from '../../instrumentation/log.ts';
import { scalerAsOwner } from '../../objects/replica-owner.ts';
import type { ReadPorts } from '../gather/reads.ts';
import { readScalable, readScalers } from './read.ts';
import { ownerPatch, withoutFloor } from './write.ts';

type Ports = ReadPorts & { readonly log: Log };

/**
 * Gives floors back by what stands on the autoscalers alone: no record and no policy is needed.
 * @returns what is still to do, in words
 */
export const releaseFloors = async (
  ports: Ports,
  isOver: (floor: Floor) => boolean,
): Promise<readonly string[]> => {
  const found = await readScalers(ports, { labelSelector: `${HELD}=true` });
  if (found.kind === 'unknown') return [found.missing];
  const left: string[] = [];
  for (const owner of found.value.map(scalerAsOwner)) {
    if (owner.floor !== null && !isOver(owner.floor)) continue;
    const entity = `${owner.text} in ${owner.place.namespace}`;
    const reply = await ports.cluster.send(ownerPatch(withoutFloor(owner)));
    if (reply.kind === 'ok') ports.log.info('a floor was given back', { entity });
    else left.push(`${entity}: ${reply.message}`);
  }
  return left;
};

/**
 * Deletes a record. Replicas that we took away come back first; those that we added stay, as they do when an HPA
 * is deleted: nobody would add them again, and the load may be at its peak.
 * @returns what is still to do, in words
 */
export const endHold = async (
  ports: Ports,
  { metadata, spec, status }: ReplicaHold,
): Promise<readonly string[]> => {
  const { namespace, name, uid } = metadata;
  const held = status?.held;
  if (held?.uid === spec.workload.uid && held.value < held.before) {
    const read = await readScalable(ports, { ...spec.workload, namespace });
    if (read.kind === 'unknown') return [read.missing];
    const owner = read.value?.itself;
    if (owner?.uid === held.uid && owner.value === held.value) {
      const reply = await ports.cluster.send(
        ownerPatch({ ...owner, value: held.before, isSet: true }),
      );
      if (reply.kind !== 'ok') return [`${owner.text} in ${namespace}: ${reply.message}`];
    }
  }
  const body = { preconditions: { uid } };
  const reply = await ports.cluster.send({ verb: 'delete', ...HOLDS, namespace, name, body });
  const isGone = reply.kind === 'ok' || (reply.kind === 'refused' && reply.status === 404);
  return isGone ? [] : [`ReplicaHold ${namespace}/${name}: ${reply.message}`];
};
