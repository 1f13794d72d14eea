// SPDX-License-Identifier: Apache-2.0
/** What an Incident says about a concurrency finding, which has no diagnosis. Pure. */
import type { IncidentStatus } from '../../../api/incident.ts';
import { MAX_TOGETHER } from '../../../base/domain/deadlock.ts';
import type { Evidence } from '../../../base/domain/evidence.ts';
import { withoutNumbers } from '../../../kubernetes/client/write-status.ts';

/** Says why no step is proposed. */
export const whyNoRemedy = ({ deadlock, subject }: Evidence): string => {
  if (deadlock === undefined) return 'no action fixes this, and a restart would not help';
  const { kind, blockers } = deadlock;
  if (kind === 'Database')
    return 'the database has ended these deadlocks; only a `rollback` step helps, if a release brought them';
  if (blockers.length === 0)
    return 'the blocker is unknown, and restarting a pod that only waits would make it worse';
  if (blockers.every(({ workload }) => workload?.uid !== subject.workload?.uid))
    return 'this workload only waits; the blocker is in another one, where it needs its own `deadlock` trigger';
  if (kind !== 'Cycle') return 'the policy has no `restart` step for the blocker';
  return blockers.length > MAX_TOGETHER
    ? `the call cycle has more than ${MAX_TOGETHER} stuck pods; delete all of them at once`
    : 'a call cycle is replaced only as a whole: each of its workloads needs a `deadlock` trigger that fires and a `restart` step, in this namespace';
};

/** Builds `status.cause`. It keeps its text while only the numbers change, which are not worth a write. */
export const causeOfFinding = (
  { concurrency, deadlock, detector, summary }: Evidence,
  before: IncidentStatus['cause'],
): NonNullable<IncidentStatus['cause']> => {
  const type = deadlock?.kind === 'Cycle' ? 'CallCycle' : (concurrency?.[0]?.kind ?? detector);
  const text = summary.slice(0, 1024);
  const isSame = before?.type === type && withoutNumbers(before.summary) === withoutNumbers(text);
  return isSame ? before : { type, summary: text };
};
