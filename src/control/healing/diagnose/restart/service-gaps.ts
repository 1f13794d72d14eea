// SPDX-License-Identifier: Apache-2.0
/** The rules which find that a restart would stop a pod that still serves, for too little chance of a cure. */

import { FAILS_ALL, NOT_BY_POD } from '../../../../base/domain/actions/trial.ts';
import { isReportedByCallers } from '../../../../base/domain/evidence/evidence.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { isRefusedConnection } from '../causes/error-meanings.ts';
import { isStore } from '../causes/surroundings.ts';
import { failsLessThan, type RestartCandidate, type Test } from './candidate.ts';
import { loggedErrorOf } from './new-process.ts';

/** With a surge, the new pod starts before the old one stops. The pattern matches a `maxSurge` of `0` or `0%`. */
const canSurge = ({
  subject: {
    workload: { rollout },
  },
}: RestartCandidate): boolean =>
  rollout !== null && rollout.strategy !== 'Recreate' && !/^0+%?$/.test(rollout.maxSurge);

/** If the server refuses new sessions too, a program that writes at its start would then serve nothing at all. */
export const mayNotStartAgain: Test = ({ decision }, candidate) =>
  decision?.check === 'BackendError' &&
  errorHas(candidate.proposal.errorClass, 'isOutsideOfPods') &&
  candidate.subject.pods.length === 1 &&
  !canSurge(candidate) &&
  failsLessThan(FAILS_ALL, candidate);

/** Returns whether the named cause is outside the pod's process, and outside the files that end with the pod. */
export const isSeldomCured: Test = (input, { subject, proposal: { pod } }) => {
  const { lead, decision } = input;
  const error = loggedErrorOf(input, subject);
  if (decision?.check === 'OutsideService')
    return error !== undefined && isRefusedConnection(error);
  if (lead?.errorClass !== 'DamagedData' && lead?.errorClass !== 'NoSpace') return false;
  if (pod.writableVolume || lead.party.workload?.uid !== subject.workload.ref.uid) return true;
  // A pod without any volume has its data in its store, if it has one.
  const { leads } = decision ?? {};
  const hasStore = leads?.backends.some(({ server }) => isStore(leads.around, server)) === true;
  return lead.errorClass === 'DamagedData' && hasStore && !pod.hasEmptyDir;
};

/** The access mode of a claim is not known here, and most claims are for one node. */
export const stopsOnlyPod: Test = (_, candidate) => {
  const { subject, client, proposal } = candidate;
  const { ready, writableVolume, exclusive } = proposal.pod;
  const stopsFirst = !canSurge(candidate) || writableVolume !== undefined || exclusive.length > 0;
  const stillServes = ready && failsLessThan(FAILS_ALL, candidate);
  return !client && subject.pods.length === 1 && stillServes && stopsFirst;
};

/** Some replicas may still work, nothing shows which, and the pod would be stopped before its replacement starts. */
export const mayStopWorkingPod: Test = (input, candidate) => {
  const { subject, proposal } = candidate;
  const { evidence, pod } = proposal;
  if (canSurge(candidate) || subject.pods.length <= 1) return false;
  const isNotCountedByPod = isReportedByCallers(evidence) || NOT_BY_POD in evidence.measures;
  const podLogsError = loggedErrorOf(input, subject)?.pods.some(({ uid }) => uid === pod.uid);
  return isNotCountedByPod && failsLessThan(FAILS_ALL, candidate) && !podLogsError;
};
