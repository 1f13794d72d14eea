// SPDX-License-Identifier: Apache-2.0
/**
 * The writes that end a suspension. They only undo the operator's own change, so no guard and no pause blocks them.
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { SuspensionStatus } from '../../../api/suspension.ts';
import type { ApiReply } from '../../../base/domain/cluster/cluster.ts';
import { handBackPatch } from '../../../kubernetes/objects/field-managers.ts';
import { recordPatch } from '../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../kubernetes/objects/parse-kinds.ts';
import type { ReadPorts } from '../../gather/reads.ts';
import {
  AUTOMATED,
  type Hold,
  managersIn,
  placeOf,
  resumeCommand,
  resumePatch,
  suspendedText,
} from '../../gitops/suspension.ts';

/**
 * Stores the state of a suspension. Returns the updated HealingAction; `null` if the write failed or the given one is
 * outdated.
 */
export const recordSuspension = async (
  { cluster }: ReadPorts,
  record: HealingAction,
  status: SuspensionStatus,
): Promise<HealingAction | null> => {
  // In a merge patch, `null` removes what the previous state has set.
  const suspension = { reason: null, error: null, revertedIn: null, ...status };
  const reply = await cluster.send(recordPatch(record, { suspension }));
  return reply.kind === 'ok' ? parseHealingAction(reply.body) : null;
};

/**
 * Removes a hold, and hands the restored fields back to their field manager. It can be repeated after a crash.
 * @param object the suspended object as it was evaluated; `null` if it is gone
 * @returns the response to the last write; `ok`: it is done
 */
export const resume = async (
  { cluster }: ReadPorts,
  hold: Hold,
  object: unknown,
): Promise<ApiReply> => {
  // A `null` body means that there is nothing to write. That counts as a success, with `unchanged` as the response.
  const patch = (body: object | null, unchanged: unknown): Promise<ApiReply> =>
    body === null
      ? Promise.resolve({ kind: 'ok', status: 200, body: unchanged })
      : cluster.send({ ...placeOf(hold.object), verb: 'patch', patchType: 'merge', body });
  const resumed = await patch(resumePatch(hold, object), object);
  if (resumed.kind !== 'ok') return resumed;
  return patch(handBackPatch(resumed.body, AUTOMATED, managersIn(hold)), null);
};

/** Describes a resume that has failed. */
export const resumeFailure = (hold: Hold, why: string): string =>
  `${suspendedText(hold)} could not be resumed (${why.slice(0, 300)}). Run: ${resumeCommand(hold)}`;
