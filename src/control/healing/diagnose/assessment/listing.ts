// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the changes before a fault, for `status.changes`, `status.deploy` and `status.unknownChanges`. The change log
 * drops old entries and starts empty after a restart, so what an earlier pass has listed stays listed. The *leads* here
 * are the change leads of changes/leads.ts: the suspect changes, and the Secrets to check.
 */

import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { deployOf } from '../changes/deploy.ts';
import { type ChangeLead, isSameWrite } from '../changes/leads.ts';
import { isListed, mergeRows } from '../changes/rows.ts';
import { hasSameOnset, type Weighing } from '../changes/weighing.ts';
import type { Findings, Listing } from '../model.ts';

const amountOfDetail = (deploy: Listing['deploy']): number =>
  (deploy?.objects.length ?? 0) + Number(deploy?.migration !== undefined);

/**
 * Describes the deploy behind the suspects. A restarted operator knows less about it, so the fuller description wins.
 */
const deployFor = (leads: readonly ChangeLead[], { deployed }: Weighing, previous: Listing) => {
  const suspects = leads.filter(({ row }) => row.suspect);
  const suspectRows = suspects.map(({ row }) => row);
  const current = deployed && deployOf(deployed, suspectRows);
  const wasListed = ({ change }: ChangeLead): boolean =>
    previous.leads.some((lead) => isSameWrite(lead.change, change));
  const isSameDeploy = suspects.length > 0 && suspects.every(wasListed);
  const knewMore = amountOfDetail(previous.deploy) > amountOfDetail(current);
  return isSameDeploy && knewMore ? previous.deploy : current;
};

/** Returns the recent changes of this and earlier passes. Only the leads are suspects, so these rows lose that flag. */
const otherRows = (diagnosis: IncidentDiagnosis, weighing: Weighing, previous: Findings) => {
  // Once the onset has moved, the rows of this pass may have changes that came after the fault, such as its fix.
  const current = hasSameOnset(weighing, diagnosis) ? weighing.rows : [];
  const earlier = (previous.changes ?? []).filter((row) => !isListed(current, row));
  // A row without a time is a Secret or an unlogged release. Those are listed only while they are leads.
  return [...current, ...earlier]
    .filter(({ time }) => time !== undefined)
    .map(({ suspect: _, undoCommand: __, ...row }) => row);
};

/** Returns the kinds of changes that may be missing. For the same onset, this list can only shrink. */
const unknownKinds = (
  diagnosis: IncidentDiagnosis,
  weighing: Weighing,
  previous: Findings,
): string[] => {
  const wasListedBefore =
    previous.changes !== undefined && previous.reportedCause?.since === diagnosis.since;
  if (!wasListedBefore) return [...weighing.unknown];
  const earlier = previous.unknownChanges ?? [];
  if (!hasSameOnset(weighing, diagnosis)) return [...earlier];
  return earlier.filter((kind) => weighing.unknown.includes(kind));
};

export const listingOf = (
  diagnosis: IncidentDiagnosis,
  leads: readonly ChangeLead[],
  weighing: Weighing,
  previous: Findings,
): Listing => {
  const leadRows = leads.map(({ row }) => row);
  const unknown = unknownKinds(diagnosis, weighing, previous);
  return {
    leads,
    changes: mergeRows(leadRows, otherRows(diagnosis, weighing, previous)),
    deploy: deployFor(leads, weighing, previous),
    unknownChanges: unknown.length === 0 ? undefined : unknown,
  };
};
