// SPDX-License-Identifier: Apache-2.0
/** What an Incident says about a rule with `addReplicas`, which has a ReplicaHold instead of a HealingAction. Pure. */
import { addReplicas } from '../../../api/add-replicas.ts';
import type { Refusal } from '../../../api/container-decision.ts';
import { type HealingPolicy, isActingMode } from '../../../api/healing-policy.ts';
import { policyUidOf } from '../../../api/policy-ref.ts';
import type { ReplicaHold } from '../../../api/replica-hold.ts';
import { type Evidence, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';

/** The rule has failed once its trigger outlasts the last increase, and the time for another, by `verify.window`. */
export const replicaRuleState = (
  evidence: Evidence,
  policy: HealingPolicy | undefined,
  holds: readonly ReplicaHold[],
  { sinceMs, nowMs }: Readonly<Record<'sinceMs' | 'nowMs', UnixMs>>,
): Refusal | undefined => {
  const { policyUid, trigger } = evidence.trigger;
  const step = policy?.spec.actions.find(
    (each) => addReplicas.id in each && each.triggers?.includes(trigger),
  );
  const hold =
    step &&
    holds.find(
      (each) => policyUidOf(each) === policyUid && each.spec.workload.uid === subjectKey(evidence),
    );
  if (!policy || !hold?.status) return undefined;
  const { held, changes, phase, mode = null, message } = hold.status;
  const state =
    held && held.value > held.before
      ? `the rule ${step?.name} has raised the replicas from ${held.before} to ${held.value}`
      : `the rule ${step?.name} has added no replicas, and ReplicaHold ${hold.metadata.name} is ${phase}`;
  const { every = '2m' } = addReplicas.params.safeParse(step?.[addReplicas.id]).data ?? {};
  const waitedMs = nowMs - Math.max(sinceMs, Date.parse(changes?.at(-1)?.time ?? '') || 0);
  const hasFailed =
    isActingMode(mode) &&
    phase !== 'AwaitingApproval' &&
    waitedMs > durationMs(every) + durationMs(policy.spec.verify.window);
  return hasFailed
    ? { reason: 'Ineffective', message: `${state}, but the problem goes on: ${message}` }
    : {
        reason: 'Scaling',
        message: phase === 'Holding' || phase === 'Watching' ? state : `${state}: ${message}`,
      };
};
