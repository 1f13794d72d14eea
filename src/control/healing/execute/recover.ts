// SPDX-License-Identifier: Apache-2.0
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import type { ReadPorts } from '../../gather/reads.ts';
import { observeWorkload } from '../../gather/workloads.ts';
import type { Action } from './action.ts';

const NO_OWNER = { apiVersion: '', kind: '', name: '', uid: '' };

/**
 * Cleans up a pod that an action marked and that has no record. Returns the verb of the write, or `null` if
 * nothing was done yet.
 * @param isLast there is no later attempt, so undo now instead of waiting
 */
export const recoverPod = async (
  { cluster, clock }: ReadPorts,
  {
    facts,
    actions,
    isLast,
  }: {
    readonly facts: PodFacts;
    readonly actions: readonly Action[];
    readonly isLast: boolean;
  },
): Promise<string | null> => {
  const { namespace, name, uid, controller } = facts;
  const workload = { ...(controller ?? NO_OWNER), namespace };
  const seen = await observeWorkload({ cluster, clock }, workload);
  if (seen.kind === 'unknown') return null;
  const pod = seen.value.pods.find((each) => each.facts.uid === uid)?.facts ?? facts;
  for (const action of actions) {
    const intent = action.recover?.(pod, seen.value, { nowMs: clock.wallMs(), isLast });
    if (!intent) continue;
    const { preconditions } = intent;
    const of = { namespace, name, workload };
    const reply = await cluster.send(action.request(intent, of, { preconditions, dryRun: false }));
    if (reply.kind === 'ok') return intent.verb;
  }
  return null;
};
