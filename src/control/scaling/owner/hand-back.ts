// SPDX-License-Identifier: Apache-2.0
/**
 * The second patch after each write to an autoscaler. The first makes us the manager of the minimum, and the next
 * server-side apply would fail with a conflict. The autoscaler alone shows whether this patch is due, so any leader
 * can send it, also for a field that an earlier version took.
 */

import type { ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import type { ApiReply, ApiRequest } from '../../../base/domain/cluster/cluster.ts';
import { FLOOR, HELD } from '../../../base/domain/cluster/marks.ts';
import { handBackPatch } from '../../../kubernetes/objects/field-managers.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { SCALERS, type Scaler, scalerAsOwner } from '../../../kubernetes/objects/replica-owner.ts';
import type { ReadPorts } from '../../gather/reads.ts';
import { readScalers } from './read.ts';
import { ownerPatch } from './write.ts';

const MARKS = [
  ['metadata', 'annotations', FLOOR],
  ['metadata', 'labels', HELD],
] as const;
/** The autoscaler's own status writes make a patch conflict now and then. */
const ATTEMPTS = 3;

/** Builds the second patch; `null`: none is due. */
export const handBackRequest = (scaler: Scaler): ApiRequest | null => {
  const { place, field, floor, previous = null, resourceVersion } = scalerAsOwner(scaler);
  const isApplier = previous?.operation === 'Apply';
  // An updater gains nothing from managing our value, and a first server-side apply would conflict with it.
  const managers = previous !== null && (isApplier || floor === null) ? [previous] : [];
  // An applier gets our marks too. Its next apply then removes them, even when it sets the value of the floor.
  const paths = [['spec', field], ...(isApplier && floor !== null ? MARKS : [])];
  let handed: ReturnType<typeof handBackPatch> = null;
  for (const path of paths) handed = handBackPatch(handed ?? scaler.raw, path, managers) ?? handed;
  const hasStaleMarks =
    floor === null && MARKS.some((path) => at(scaler.raw, ...path) !== undefined);
  if (handed === null && !hasStaleMarks) return null;
  const unmarked = hasStaleMarks && { annotations: { [FLOOR]: null }, labels: { [HELD]: null } };
  const metadata = { resourceVersion, ...handed?.metadata, ...unmarked };
  return { verb: 'patch', patchType: 'merge', ...place, body: { metadata } };
};

const handBack = async (ports: ReadPorts, { uid, place }: ReplicaOwner, written: Scaler) => {
  let scaler: Scaler | undefined = written;
  for (let attempt = 1; scaler !== undefined; attempt += 1) {
    const request = handBackRequest(scaler);
    if (request === null) return;
    const reply = await ports.cluster.send(request);
    if (reply.kind !== 'refused' || reply.status !== 409 || attempt === ATTEMPTS) return;
    const read = await readScalers(ports, { namespace: place.namespace ?? '' });
    if (read.kind === 'unknown') return;
    scaler = read.value.find(({ raw }) => textAt(raw, 'metadata', 'uid') === uid);
  }
};

/**
 * Writes an owner and hands its field back.
 * @returns the reply to the first patch: if the second fails, `releaseFloors` sends it again and reports it
 */
export const writeOwner = async (ports: ReadPorts, next: ReplicaOwner): Promise<ApiReply> => {
  const reply = await ports.cluster.send(ownerPatch(next));
  const type = SCALERS.find(({ min }) => min.field === next.field);
  if (reply.kind === 'ok' && type !== undefined)
    await handBack(ports, next, { type, raw: reply.body });
  return reply;
};
