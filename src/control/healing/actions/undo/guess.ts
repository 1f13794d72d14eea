// SPDX-License-Identifier: Apache-2.0
/** Decides whether a release is worth a request, although no comparison of its pods points to it. */

import { BEFORE_MS, POD_CLOCK_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { changesBehaviour } from './revert/proposal.ts';
import type { Scope } from './revert/scope.ts';

/** Whether there is no outage, and all symptoms began later than the fault of a release usually shows. */
const isLongAfter = ({ context: { symptoms }, suspected }: Scope): boolean =>
  symptoms.every(
    (each) => each.outage === undefined && beganAtMs(each) > suspected.toMs + BEFORE_MS.usual,
  );

/**
 * Whether the pods of the release started only after the failure was detected, as when they waited for a node. Then the
 * previous pods had the failure too. That is known only while the release's first pod exists and no container has
 * restarted, because otherwise an earlier start may have left no trace.
 */
const startedTooLate = (scope: Scope): boolean => {
  const pods = scope.podsOf(scope.first).map(({ facts }) => facts);
  const hasFirstPodOfRelease = pods.some(
    ({ createdAtMs }) => Math.abs(createdAtMs - scope.suspect.change.atMs) <= POD_CLOCK_MS,
  );
  const allStartedLater = pods
    .flatMap(({ containers }) => containers)
    .every(
      ({ restartCount, startedAtMs }) =>
        restartCount === 0 && (startedAtMs ?? 0) > scope.context.detectedMs,
    );
  // The downtime of the rollout itself, and the fault of an earlier deploy, are detected before these pods start too.
  const isExplained =
    scope.deploys.length > 1 || scope.context.symptoms.some(({ outage }) => outage);
  return hasFirstPodOfRelease && allStartedLater && !isExplained;
};

export const isWorthAGuess = (scope: Scope): boolean => {
  const { context, suspect, changes, first } = scope;
  if (!changes.some((each) => changesBehaviour(scope, each)) || startedTooLate(scope)) return false;
  const { isConfirmed, party, kind } = context.cause ?? {};
  // A confirmed fault of the workload has its own remedies, unless more than the time points to the release.
  if (isConfirmed && party?.workload?.uid === first.ref.uid)
    return suspect.verdict !== 'Possible' && kind !== 'Memory' && kind !== 'Volume';
  const failsRequests = context.symptoms.some(({ detector }) => detector === 'ErrorRate');
  return !isLongAfter(scope) || (failsRequests && suspect.isOnlyRelease);
};
