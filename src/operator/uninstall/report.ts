// SPDX-License-Identifier: Apache-2.0
/**
 * What an uninstall can neither finish nor undo in its time: repairs of etcd and rollbacks. Each is written into the
 * status of its object too, because the log of the Job is deleted with the Job. A new installation continues them.
 */

import { GROUPS } from '../../api/quorum-group.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import { unfinishedText } from '../../base/domain/actions/unfinished.ts';
import { FORCE } from '../../base/domain/cluster/repair-site.ts';
import { type Place, type ReadPorts, readList } from '../../control/gather/reads.ts';
import { unfinishedAction } from '../../control/healing/execute/unfinished-action.ts';
import {
  forcedPodReport,
  isUnfinished,
  stopped,
  UNINSTALLED,
  unfinishedRepair,
} from '../../control/quorum/decide/repair/unfinished.ts';
import { RECORDS } from '../../kubernetes/objects/healing-action.ts';
import { observedPods } from '../../kubernetes/objects/ownership.ts';
import { parseHealingAction, parseQuorumGroup } from '../../kubernetes/objects/parse-kinds.ts';
import { listAt } from '../../kubernetes/objects/raw-json.ts';

/** What was found, and what could not be read. */
export interface Leftovers {
  readonly unfinished: readonly string[];
  readonly unread: readonly string[];
}

/** Finds the work that is left to a user. */
export const reportLeftovers = async (ports: ReadPorts): Promise<Leftovers> => {
  const unfinished: string[] = [];
  const unread: string[] = [];
  const list = async (place: Place): Promise<readonly unknown[]> => {
    const reply = await ports.cluster.send({ verb: 'list', ...place });
    if (reply.kind === 'ok') return listAt(reply.body, 'items');
    // Without the definition there are no objects.
    if (reply.kind !== 'refused' || reply.status !== 404) unread.push(reply.message);
    return [];
  };
  // The log has it, whether or not this write succeeds.
  const note = (place: Place, { namespace, name, uid }: ObjectMeta, path: string, value: unknown) =>
    ports.cluster.send({
      ...place,
      namespace,
      name,
      verb: 'patch',
      subresource: 'status',
      patchType: 'json',
      body: [
        { op: 'test', path: '/metadata/uid', value: uid },
        { op: 'add', path, value },
      ],
    });
  for (const group of (await list(GROUPS)).map(parseQuorumGroup)) {
    const repair = group?.status?.repair;
    if (group === null || !isUnfinished(repair)) continue;
    unfinished.push(unfinishedText(unfinishedRepair(repair, group.metadata)));
    const why = { reason: UNINSTALLED, message: 'the operator was uninstalled' } as const;
    const { reason, message } = stopped(repair, why, group.metadata);
    await note(GROUPS, group.metadata, '/status/repair/reason', reason);
    await note(GROUPS, group.metadata, '/status/repair/message', message);
  }
  for (const record of (await list(RECORDS)).map(parseHealingAction)) {
    const left = record && unfinishedAction(record);
    if (record === null || left === null) continue;
    unfinished.push(unfinishedText(left));
    await note(RECORDS, record.metadata, '/status/message', unfinishedText(left).slice(0, 2048));
  }
  // Its QuorumGroup may be gone. The selector leaves out the pods of Deployments.
  const labelSelector = '!pod-template-hash';
  const pods = await readList(ports, { group: '', version: 'v1', resource: 'pods', labelSelector });
  if (pods.kind === 'unknown') return { unfinished, unread: [...unread, pods.missing] };
  for (const { facts } of observedPods(pods.value))
    if (FORCE in facts.annotations) unfinished.push(unfinishedText(forcedPodReport(facts)));
  return { unfinished, unread };
};
