// SPDX-License-Identifier: Apache-2.0

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import { isRestartOnly } from '../../../../base/domain/diagnosis/change.ts';
import {
  isRefuted,
  type WeighedChange,
} from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';

/** Two replicas see the same change at about the same time. */
const SAME_MS = 2_000;

/** What identifies a change, in every process. */
interface ChangeId {
  readonly kind: string;
  readonly object: { readonly kind: string; readonly name: string };
  readonly operation: string | undefined;
  readonly atMs: UnixMs;
}

/** What a user should look at first: a suspect change, or a Secret, whose changes are not observed. */
export interface ChangeLead {
  readonly change: ChangeId;
  /** How the Incident shows it. */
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

/** For what the log of this process may not have. */
export const unloggedLead = (row: IncidentChange): ChangeLead => ({ change: idOf(row), row });

/** Returns the newest verdict on each lead that is in the log. One lead stands for all writes within a moment. */
export const verdictsOnLeads = (
  leads: readonly ChangeLead[],
  weighed: readonly WeighedChange[],
): readonly WeighedChange[] =>
  leads.flatMap(({ change, row }) => {
    const own = weighed.filter(
      (each) => each.workload.name === row.workload && isSameWrite(each.change, change),
    );
    return own.findLast((each) => !isRestartOnly(each.change)) ?? own[0] ?? [];
  });

/** After a restart, an object's last write is an update without fields. */
const hasDetails = ({ fields, operation }: IncidentChange | WeighedChange['change']): boolean =>
  fields.length > 0 || operation !== 'Updated';

/** Falls back on the suspects that only an earlier leader has seen. */
export const withUnlogged = (
  {
    leads,
    weighed,
  }: { readonly leads: readonly ChangeLead[]; readonly weighed: readonly WeighedChange[] },
  earlier: readonly ChangeLead[],
): readonly ChangeLead[] => {
  const isObserved = ({ row }: ChangeLead): boolean =>
    row.suspect === true && row.time !== undefined && hasDetails(row);
  const isUnlogged = (lead: ChangeLead): boolean =>
    isObserved(lead) && !verdictsOnLeads([lead], weighed).some(({ change }) => hasDetails(change));
  // All of them stay: the guard against undoing half of a deploy reads them.
  const stay =
    earlier.some(isUnlogged) &&
    !leads.some(isObserved) &&
    !verdictsOnLeads(earlier, weighed).some(isRefuted);
  return stay ? earlier : leads;
};
