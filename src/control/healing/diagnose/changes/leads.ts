// SPDX-License-Identifier: Apache-2.0
/**
 * Matches the changes that an Incident lists first, its *change leads*, with the change log. The log is in memory, so
 * a lead can be *unlogged*: an earlier leader wrote it into the status, and this process has not seen the change.
 */

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import { isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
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

export const isSameWrite = (a: ChangeId, b: ChangeId): boolean =>
  a.kind === b.kind &&
  a.object.kind === b.object.kind &&
  a.object.name === b.object.name &&
  a.operation === b.operation &&
  Math.abs(a.atMs - b.atMs) <= SAME_MS;

export const idOf = ({ type, kind, name, operation, time = '' }: IncidentChange): ChangeId => ({
  kind: type,
  object: { kind, name },
  operation,
  atMs: Date.parse(time) || 0,
});

/** Builds a lead from a row alone, for a change that the log of this process may not have. */
export const unloggedLead = (row: IncidentChange): ChangeLead => ({ change: idOf(row), row });

/** Returns the newest verdict on each lead that is in the log. A lead matches all writes within {@link SAME_MS}. */
export const verdictsOnLeads = (
  leads: readonly ChangeLead[],
  weighed: readonly WeighedChange[],
): readonly WeighedChange[] =>
  leads.flatMap(({ change, row }) => {
    const matching = weighed.filter(
      (each) => each.workload.name === row.workload && isSameWrite(each.change, change),
    );
    return matching.findLast((each) => !isRestartOnly(each.change)) ?? matching[0] ?? [];
  });

/** A restarted operator sees only an object's last write, as an update without fields. */
const hasDetails = ({ fields, operation }: IncidentChange | WeighedChange['change']): boolean =>
  fields.length > 0 || operation !== 'Updated';

interface WeighedLeads {
  readonly leads: readonly ChangeLead[];
  readonly weighed: readonly WeighedChange[];
}

const isDetailedSuspect = ({ row }: ChangeLead): boolean =>
  row.suspect === true && row.time !== undefined && hasDetails(row);

/** Returns the current leads, or the earlier ones if those have a suspect that only an earlier leader has seen. */
export const withUnlogged = (
  { leads, weighed }: WeighedLeads,
  earlier: readonly ChangeLead[],
): readonly ChangeLead[] => {
  if (leads.some(isDetailedSuspect)) return leads;
  if (verdictsOnLeads(earlier, weighed).some(isRefuted)) return leads;
  const isLogged = (lead: ChangeLead): boolean =>
    verdictsOnLeads([lead], weighed).some(({ change }) => hasDetails(change));
  const hasUnloggedSuspect = earlier.some((lead) => isDetailedSuspect(lead) && !isLogged(lead));
  // All earlier leads stay, because the guard against undoing half of a deploy reads them.
  return hasUnloggedSuspect ? earlier : leads;
};
