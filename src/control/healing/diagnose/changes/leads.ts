// SPDX-License-Identifier: Apache-2.0
/**
 * Matches the changes that an Incident lists first, its *change leads*, with the change log. A change lead is a suspect
 * change or a Secret to check. It has nothing to do with the leads of causes/leads.ts, which come from pod logs, probes
 * and CPU time. In this file, "lead" always means a change lead, and "the log" is the change log.
 *
 * The log is in memory, so it is empty after the operator restarts. A lead can therefore be *unlogged*: an earlier
 * operator process wrote it into the Incident's status, and this process has not seen the change.
 */

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import type { CauseCheck } from '../../../../base/domain/diagnosis/cause.ts';
import { isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import { cutsCalls } from '../../../../base/domain/diagnosis/changes/revision.ts';
import {
  isRefuted,
  type WeighedChange,
} from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';

/** Two replicas of the operator see the same change within this time. */
const SAME_MS = 2_000;

/** Identifies a change in every replica of the operator. */
interface ChangeId {
  readonly kind: string;
  readonly object: { readonly kind: string; readonly name: string };
  readonly operation: string | undefined;
  readonly atMs: UnixMs;
}

/** What a user should look at first: a suspect change, or a Secret, whose changes are not observed. */
export interface ChangeLead {
  readonly change: ChangeId;
  /** The entry in `status.changes`. */
  readonly row: IncidentChange;
}

/** Returns whether two records describe the same write to an object, although their times may differ a little. */
export const isSameWrite = (a: ChangeId, b: ChangeId): boolean =>
  a.kind === b.kind &&
  a.object.kind === b.object.kind &&
  a.object.name === b.object.name &&
  a.operation === b.operation &&
  Math.abs(a.atMs - b.atMs) <= SAME_MS;

/** Reads the identity of a change from its row in the status. A row without a time, as for a Secret, gets time 0. */
export const idOf = ({ type, kind, name, operation, time = '' }: IncidentChange): ChangeId => ({
  kind: type,
  object: { kind, name },
  operation,
  atMs: Date.parse(time) || 0,
});

/** Builds a lead from a row alone, for a change that the log of this process may not have. */
export const unloggedLead = (row: IncidentChange): ChangeLead => ({ change: idOf(row), row });

/** Looks each lead up in the log, and returns its change with the verdict of this pass. Unlogged leads are left out. */
export const verdictsOnLeads = (
  leads: readonly ChangeLead[],
  weighed: readonly WeighedChange[],
): readonly WeighedChange[] =>
  leads.flatMap(({ change, row }) => {
    const matching = weighed.filter(
      (each) => each.workload.name === row.workload && isSameWrite(each.change, change),
    );
    // A lead matches every write within `SAME_MS`, such as a new image and a `kubectl rollout restart` right after it.
    // The last write that is more than a restart then stands for the lead.
    const lastRealChange = matching.findLast((each) => !isRestartOnly(each.change));
    // If all matches are restarts, the lead is itself a restart, and the first is taken. Without any match, `flatMap`
    // drops the lead for the empty list.
    return lastRealChange ?? matching[0] ?? [];
  });

/**
 * Returns whether it is known what a change did. That is not so for a change from before the operator started: it sees
 * only that the object was written, and records an update without fields.
 */
const hasDetails = ({ fields, operation }: IncidentChange | WeighedChange['change']): boolean =>
  fields.length > 0 || operation !== 'Updated';

interface WeighedLeads {
  readonly leads: readonly ChangeLead[];
  readonly weighed: readonly WeighedChange[];
}

/** Returns whether a lead is a suspect change of which both the time and the details are known. */
const isDetailedSuspect = ({ row }: ChangeLead): boolean =>
  row.suspect === true && row.time !== undefined && hasDetails(row);

/**
 * Chooses between the leads of this pass and the `earlier` ones, which the Incident already lists. Usually those of
 * this pass win. But after a restart of the operator the log lacks the suspect change, and the Incident would lose it.
 * In that case the earlier leads stay.
 */
export const withUnlogged = (
  { leads, weighed }: WeighedLeads,
  earlier: readonly ChangeLead[],
): readonly ChangeLead[] => {
  // This process has seen a suspect change itself, so it needs nothing from the status.
  if (leads.some(isDetailedSuspect)) return leads;
  // New evidence has cleared one of the earlier leads, so that list is outdated.
  if (verdictsOnLeads(earlier, weighed).some(isRefuted)) return leads;
  // An entry without details does not count as logged, because it says less than the earlier lead does.
  const isLogged = (lead: ChangeLead): boolean =>
    verdictsOnLeads([lead], weighed).some(({ change }) => hasDetails(change));
  const hasUnloggedSuspect = earlier.some((lead) => isDetailedSuspect(lead) && !isLogged(lead));
  // All earlier leads stay, not just the unlogged ones, because the guard against undoing half of a deploy reads them.
  return hasUnloggedSuspect ? earlier : leads;
};

/** These checks find a backend that is down, frozen or locked. */
const BACKEND_FAULTS: readonly CauseCheck[] = [
  'BackendDown',
  'BackendNotReady',
  'Frozen',
  'StatementsWait',
];

/**
 * Drops the suspects that only the time points to, if the reported cause shows their revision to be a coincidence: a
 * volume is full, or a backend that the revision has not touched is at fault. The changes are weighed before logs and
 * probes are read, so their verdicts cannot know that.
 */
export const withoutCoincidences = (
  { leads, weighed }: WeighedLeads,
  { check, cause }: IncidentDiagnosis,
): WeighedLeads => {
  // A slow statement may be new in the revision.
  const isInBackend = BACKEND_FAULTS.some((each) => each === check) && cause?.kind !== 'SlowQuery';
  const isCoincidence = ({ check, change, workload }: WeighedChange): boolean => {
    if (check !== 'Revision') return false;
    if (cause?.kind === 'Volume') return true;
    // A backend that gets no calls looks frozen too.
    return isInBackend && workload.name !== cause?.name && !cutsCalls(change);
  };
  return {
    weighed,
    leads: leads.filter((lead) => !verdictsOnLeads([lead], weighed).some(isCoincidence)),
  };
};
