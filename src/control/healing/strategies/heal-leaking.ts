// SPDX-License-Identifier: Apache-2.0
import { APPROVAL_TIMEOUT } from '../../../api/healing-policy.ts';
import { GROUP_ACTIONS } from '../../../api/quorum.ts';
import { durationMs } from '../../../base/domain/duration.ts';
import { isStopgap, type Plan } from '../../../base/domain/healing.ts';
import { stopgapOn } from '../../safety/counted-records.ts';
import { type Leak, leaksFor } from '../leaks.ts';
import type { Strategy, StrategyInput } from '../strategy.ts';

const endsLeak = (action: string): boolean =>
  !['autoscale', 'revert', 'rollback', ...GROUP_ACTIONS.map(({ id }) => id)].includes(action) &&
  !isStopgap(action);

const SIMULATE_AGAIN_MS = 600_000;

/** A dry run leaves the leak in place, and no default cooldown limits an action that keeps every replica Ready. */
const wasJustSimulated = (
  { policyUid, target, step }: Plan,
  { records = [], nowMs }: StrategyInput,
): boolean =>
  records.some(
    (record) =>
      record.phase === 'Simulated' &&
      !record.disrupts &&
      record.policyUid === policyUid &&
      record.action === step.action &&
      record.targetUid === target.pod.uid &&
      record.container === target.container &&
      nowMs - record.createdAtMs < SIMULATE_AGAIN_MS,
  );

/**
 * People need time, so they are asked as soon as the leak is established. After a request has expired, the next one
 * waits until it would last to the OOM kill.
 */
const isTimeToAsk = (
  { plan, timeToOomMs }: Leak,
  { mode, policy, records = [], willNeedApproval }: StrategyInput,
): boolean =>
  (mode === 'Approve' || (mode === 'Auto' && willNeedApproval?.(plan) === true)) &&
  (timeToOomMs < durationMs(policy.spec.approval?.timeout ?? APPROVAL_TIMEOUT) ||
    !records.some(
      ({ phase, targetUid }) => phase === 'Expired' && targetUid === plan.target.pod.uid,
    ));

/**
 * Proposes the policy's step for leaking pods before they are OOMKilled, the most urgent first. The controller then
 * takes one pod of a workload at a time. A pod that has had its stopgap stays due however much time that gained,
 * because the next chance to replace it may be the only one.
 */
export const healLeaking: Strategy<'healLeaking'> = {
  id: 'healLeaking',
  title:
    'The action of the policy on the worst leaking pod of a workload whose time to OOM lies within the horizon; where it needs approval, as soon as the leak is established',
  plan: (input) => {
    const live = input.records?.filter((record) => record.live) ?? [];
    return leaksFor(input, endsLeak)
      .flatMap((leak): readonly Plan[] => {
        const { plan, timeToOomMs, horizonMs } = leak;
        if (timeToOomMs < horizonMs || stopgapOn(plan.target, live) !== undefined) return [plan];
        return isTimeToAsk(leak, input) ? [{ ...plan, needsApproval: true }] : [];
      })
      .filter((plan) => plan.live || !wasJustSimulated(plan, input));
  },
};
