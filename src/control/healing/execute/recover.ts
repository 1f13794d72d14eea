// SPDX-License-Identifier: Apache-2.0
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import type { ReadPorts } from '../../gather/reads.ts';
import { observeWorkload } from '../../gather/workloads.ts';
import type { Action } from './action.ts';

/** Stands in for the workload of a pod that has no controller. */
const NO_OWNER = { apiVersion: '', kind: '', name: '', uid: '' };

interface Recovery {
  readonly facts: PodFacts;
  readonly actions: readonly Action[];
  /** There is no later attempt, so undo now instead of waiting. */
  readonly isLast: boolean;
}

/**
 * Cleans up a pod that an action has labelled or detached, and whose HealingAction no longer exists. Returns the verb
 * of the write, or `null` if nothing was done yet.
 */
export const recoverPod = async (
  { cluster, clock }: ReadPorts,
  { facts, actions, isLast }: Recovery,
): Promise<string | null> => {
  const { namespace, name, uid, controller } = facts;
  const workload = { ...(controller ?? NO_OWNER), namespace };
  const observed = await observeWorkload({ cluster, clock }, workload);
  if (observed.kind === 'unknown') return null;
  // Prefer the copy that was just read, because the caller's may be older.
  const pod = observed.value.pods.find((each) => each.facts.uid === uid)?.facts ?? facts;
  // No record says which action marked the pod, so each is asked. It returns a write only for its own marks.
  for (const action of actions) {
    const intent = action.recover?.(pod, observed.value, { nowMs: clock.wallMs(), isLast });
    if (!intent) continue;
    const { preconditions } = intent;
    const target = { namespace, name, workload };
    const request = action.request(intent, target, { preconditions, dryRun: false });
    const reply = await cluster.send(request);
    if (reply.kind === 'ok') return intent.verb;
  }
  return null;
};
