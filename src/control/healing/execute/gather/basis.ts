// SPDX-License-Identifier: Apache-2.0
/** Which telemetry a plan rests on: that of its evidence, and what the diagnosis has added to it. Pure. */

import { restoresObjects } from '../../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../../base/domain/actions/healing.ts';
import { type Cause, isCauseIn } from '../../../../base/domain/diagnosis/cause.ts';
import { type Basis, basisOf, REQUEST_GROUPS } from '../../../../base/domain/evidence/sources.ts';

/** Whether requests have a part in the verdict on the target's release. Crashes and probes alone need none. */
const comparesRequests = ({ step, target }: Plan, cause: Cause | null): boolean => {
  const release = cause && isCauseIn(cause, target.workload.uid) ? cause.release : undefined;
  return (
    release?.fault === 'errors' ||
    release?.fault === 'latency' ||
    release?.failsDuringStartup !== undefined ||
    // A revert concludes from this that the new settings are not in use.
    (release?.requests === 'AllFailed' && restoresObjects(step.action))
  );
};

export const basisOfPlan = (plan: Plan, diagnosed: Cause | null): Basis => {
  const { diagnosis, target, trial, rule, takesBack } = plan;
  const own = basisOf(diagnosis.evidence);
  // Neither a rule nor the fix of a leak follows the diagnosis.
  const cause = rule || !diagnosis.evidence.symptom ? null : diagnosed;
  const readsRequests =
    own.groups.includes('requests') ||
    comparesRequests(plan, cause) ||
    trial?.singledOutBy === 'Requests' ||
    trial?.measure === 'Errors' ||
    trial?.measure === 'Latency' ||
    takesBack !== undefined;
  // The diagnosis follows failing calls from the victims to the cause.
  const onPath = readsRequests ? [cause?.party.workload?.uid, ...(cause?.victimUids ?? [])] : [];
  const others = [target.workload.uid, trial?.callerUid, ...onPath];
  return {
    ...own,
    workloads: [...own.workloads, ...others.flatMap((uid) => uid ?? [])],
    groups: [
      ...own.groups,
      ...(readsRequests ? REQUEST_GROUPS : []),
      ...(readsRequests && cause?.hasLoggedSign ? (['logs'] as const) : []),
      ...(trial?.singledOutBy === 'CpuTime' ? (['resources'] as const) : []),
    ],
  };
};
