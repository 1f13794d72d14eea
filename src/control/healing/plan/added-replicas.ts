// SPDX-License-Identifier: Apache-2.0
/**
 * Words what an Incident says about a rule with `addReplicas`. Such a rule has no HealingAction: the scaling controller
 * adds the replicas, and records them in a ReplicaHold.
 */

import { addReplicas } from '../../../api/add-replicas.ts';
import type { Refusal } from '../../../api/container-decision.ts';
import { type HealingPolicy, isActingMode } from '../../../api/healing-policy.ts';
import { policyUidOf } from '../../../api/policy-ref.ts';
import type { ReplicaHold } from '../../../api/replica-hold.ts';
import { type Evidence, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';

/**
 * Returns `Scaling` while the rule is at work, and `Ineffective` once it has failed. Returns `undefined` if the trigger
 * has no such rule, or its ReplicaHold has no status yet. The rule may add replicas once in each `every`. It has failed
 * if it could have done so again, and its trigger still fires `verify.window` later.
 * @param times `sinceMs` is when the Incident occurred
 */
export const replicaRuleState = (
  evidence: Evidence,
  policy: HealingPolicy | undefined,
  holds: readonly ReplicaHold[],
  times: { readonly sinceMs: UnixMs; readonly nowMs: UnixMs },
): Refusal | undefined => {
  const { policyUid, trigger } = evidence.trigger;
  const step = policy?.spec.actions.find(
    (each) => addReplicas.id in each && each.triggers?.includes(trigger),
  );
  if (!policy || !step) return undefined;
  const hold = holds.find(
    (each) => policyUidOf(each) === policyUid && each.spec.workload.uid === subjectKey(evidence),
  );
  if (!hold?.status) return undefined;

  const { held, changes, phase, mode = null, reason, message } = hold.status;
  const progress =
    held && held.value > held.before
      ? `the rule ${step.name} has raised the replicas from ${held.before} to ${held.value}`
      : `the rule ${step.name} has added no replicas, and ReplicaHold ${hold.metadata.name} is ${phase}`;

  const { every = '2m' } = addReplicas.params.safeParse(step[addReplicas.id]).data ?? {};
  // Without any change the date is NaN, which becomes 0, so the wait counts from the start of the Incident.
  const lastChangeMs = Date.parse(changes?.at(-1)?.time ?? '') || 0;
  const waitedMs = times.nowMs - Math.max(times.sinceMs, lastChangeMs);
  const mayScale = isActingMode(mode) && phase !== 'AwaitingApproval';
  if (mayScale && waitedMs > durationMs(every) + durationMs(policy.spec.verify.window))
    return { reason: 'Ineffective', message: `${progress}, but the problem goes on: ${message}` };

  // A rule that has seen its trigger and still only watches is at a maximum, which the message names.
  const needsNoDetail = phase === 'Holding' || (phase === 'Watching' && reason !== 'Triggered');
  return { reason: 'Scaling', message: needsNoDetail ? progress : `${progress}: ${message}` };
};
