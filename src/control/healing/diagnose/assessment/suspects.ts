// SPDX-License-Identifier: Apache-2.0
/**
 * The changes that an Incident suspects. A suspect stays until evidence refutes or replaces it, because the pods that
 * showed it may be gone, or an earlier leader may have seen it. Pure.
 */

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { isRestartOnly } from '../../../../base/domain/change.ts';
import { isOfServer } from '../../../../base/domain/changes/call-fit.ts';
import { AFTER_MS } from '../../../../base/domain/changes/timing.ts';
import { isRefuted, type WeighedChange } from '../../../../base/domain/changes/verdict.ts';
import { isShared } from '../../../../base/domain/disturbance.ts';
import { isSameWrite, type Lead } from '../changes/leads.ts';
import { isListed } from '../changes/rows.ts';
import type { Weighing } from '../changes/weighing.ts';

export const isOfEdit = (diagnosis: IncidentDiagnosis | null | undefined): boolean =>
  diagnosis?.cause?.kind === 'Configuration' || diagnosis?.cause?.kind === 'Scaling';

/** Returns the newest verdict on each lead that is in the log. One lead stands for all writes within a moment. */
export const verdictsOnLeads = (
  leads: readonly Lead[],
  weighed: readonly WeighedChange[],
): readonly WeighedChange[] =>
  leads.flatMap(({ change, row }) => {
    const own = weighed.filter(
      (each) => each.workload.name === row.workload && isSameWrite(each.change, change),
    );
    return own.findLast((each) => !isRestartOnly(each.change)) ?? own[0] ?? [];
  });

/** The onset moves as evidence fades, and would then make the fix a suspect. */
export const hasSameOnset = ({ fault }: Weighing, { since }: IncidentDiagnosis): boolean =>
  fault.onsetMs <= Date.parse(since) + AFTER_MS.reported;

/** Returns whether changes were weighed against the diagnosed fault, or against one that is better established. */
const isAsInformed = (now: Weighing, diagnosis: IncidentDiagnosis): boolean => {
  const [{ cause, doubt }, { fault }] = [diagnosis, now];
  if (!hasSameOnset(now, diagnosis)) return false;
  if (now.place !== cause?.name) return fault.isConfirmed === true && !isShared(cause?.kind);
  // Callers still fail after the pods are back.
  const isAftermath = cause?.kind === 'Unavailable' && isOfServer(fault);
  return doubt !== undefined || (fault.isConfirmed === true && !isAftermath);
};

const namesCause = (
  { conclusion: { cause }, place, fault }: Weighing,
  diagnosis: IncidentDiagnosis,
): boolean =>
  diagnosis.cause?.name === (cause?.workload.name ?? place) &&
  diagnosis.cause?.kind === (cause?.kind ?? fault.kind);

/** What the last pass has left. */
interface Previous {
  readonly diagnosis: IncidentDiagnosis | undefined;
  readonly leads: readonly Lead[];
  readonly changes?: readonly IncidentChange[] | undefined;
}

/** Polls and telemetry bring changes late. After a restart, the last write of each object is an update without fields. */
const isNewLead = ({ row }: Lead, { leads, changes = [] }: Previous): boolean =>
  leads.length === 0 ||
  (row.suspect === true &&
    (row.fields.length > 0 || row.operation !== 'Updated') &&
    !isListed(changes, row));

/** Returns whether a verdict has cleared a suspect or found a new one. No earlier diagnosis stands against that. */
export const isRevised = (now: Weighing, previous: Previous): boolean => {
  const { diagnosis, leads } = previous;
  const verdicts = verdictsOnLeads(leads, now.weighed);
  if (diagnosis === undefined || verdicts.some(({ check }) => check === 'Outlasted')) return true;
  const isProven = isOfEdit(diagnosis) || diagnosis.release?.verdict === 'Cause';
  const hasNewCause = !isProven && now.conclusion.cause && !namesCause(now, diagnosis);
  const hasNewLead =
    (now.place === diagnosis.cause?.name || diagnosis.release === undefined) &&
    now.leads.some((each) => isNewLead(each, previous));
  return isAsInformed(now, diagnosis) && (hasNewCause || hasNewLead || verdicts.some(isRefuted));
};

export const isInherited = ({ weighed }: Weighing, { diagnosis, leads }: Previous): boolean =>
  isOfEdit(diagnosis) &&
  verdictsOnLeads(leads, weighed).length < leads.filter(({ row }) => row.suspect).length;

/** Returns the leads of a diagnosis that no verdict has revised: the newest, unless those would lose one. */
export const leadsOf = (
  diagnosis: IncidentDiagnosis,
  now: Weighing,
  previous: Previous,
): readonly Lead[] => {
  const [cause, before] = [diagnosis.cause, previous.diagnosis?.cause];
  if (cause?.name !== before?.name || cause?.kind !== before?.kind) return now.leads;
  const isComplete =
    now.leads.length > 0 && previous.leads.every(({ row }) => isListed(now.rows, row));
  return isComplete && namesCause(now, diagnosis) && isAsInformed(now, diagnosis)
    ? now.leads
    : previous.leads;
};
