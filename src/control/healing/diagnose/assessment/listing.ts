// SPDX-License-Identifier: Apache-2.0
/** Lists what changed before a fault. The log forgets, so what an earlier pass has listed stays. Pure. */

import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { deployOf } from '../changes/deploy.ts';
import { type ChangeLead, isSameWrite } from '../changes/leads.ts';
import { isListed, listed } from '../changes/rows.ts';
import { hasSameOnset, type Weighing } from '../changes/weighing.ts';
import type { Findings, Listing } from '../model.ts';

const detailOf = (deploy: Listing['deploy']): number =>
  (deploy?.objects.length ?? 0) + Number(deploy?.migration !== undefined);

/** A process that has started since knows less of the same deploy. */
const deployFor = (leads: readonly ChangeLead[], { deployed }: Weighing, previous: Listing) => {
  const suspects = leads.filter(({ row }) => row.suspect);
  const current =
    deployed &&
    deployOf(
      deployed,
      suspects.map(({ row }) => row),
    );
  const isSame =
    suspects.length > 0 &&
    suspects.every(({ change }) => previous.leads.some((each) => isSameWrite(each.change, change)));
  return isSame && detailOf(previous.deploy) > detailOf(current) ? previous.deploy : current;
};

export const listingOf = (
  diagnosis: IncidentDiagnosis,
  leads: readonly ChangeLead[],
  now: Weighing,
  previous: Findings,
): Listing => {
  const isCurrent = hasSameOnset(now, diagnosis);
  const rows = isCurrent ? now.rows : [];
  const others = [...rows, ...(previous.changes ?? []).filter((row) => !isListed(rows, row))]
    .filter(({ time }) => time !== undefined)
    .map(({ suspect: _, undoCommand: __, ...row }) => row);
  const wasObserved =
    previous.changes !== undefined && previous.reportedCause?.since === diagnosis.since;
  const unknown = wasObserved
    ? (previous.unknownChanges ?? []).filter((kind) => !isCurrent || now.unknown.includes(kind))
    : [...now.unknown];
  return {
    leads,
    changes: listed(
      leads.map(({ row }) => row),
      others,
    ),
    deploy: deployFor(leads, now, previous),
    unknownChanges: unknown.length === 0 ? undefined : unknown,
  };
};
