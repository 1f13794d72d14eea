// SPDX-License-Identifier: Apache-2.0
/**
 * Compares new verdicts with the changes that an Incident has stored. A stored suspect stays while nothing refutes or
 * replaces it: the pods that showed it may be gone, or another process may have seen it. Pure.
 */

import type { IncidentStatus } from '../../../../api/incident.ts';
import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { isRestartOnly } from '../../../../base/domain/change.ts';
import { isOfServer } from '../../../../base/domain/changes/call-fit.ts';
import { AFTER_MS } from '../../../../base/domain/changes/timing.ts';
import { isRefuted, type WeighedChange } from '../../../../base/domain/changes/verdict.ts';
import { isShared } from '../../../../base/domain/disturbance.ts';
import { deployOf } from './deploy.ts';
import { isNewConfigMap, isSameChange, listed, rowOf } from './rows.ts';
import type { Weighing } from './weighing.ts';

export type Stored = Pick<IncidentStatus, 'diagnosis' | 'changes' | 'deploy' | 'unknownChanges'>;

const isLeading = ({ suspect, type }: IncidentChange): boolean =>
  suspect === true || type === 'Secret';

const isIn = (rows: readonly IncidentChange[], row: IncidentChange): boolean =>
  rows.some((each) => isSameChange(each, row));

/** A reopened Incident still has the rows of its last occurrence. */
const rowsOf = ({ diagnosis, changes = [] }: Stored) => (diagnosis === undefined ? [] : changes);

/** One row stands for all writes to an object within a moment. */
const verdictOf = ({ weighed }: Weighing, row: IncidentChange): WeighedChange | undefined => {
  const own = weighed.filter(
    (each) => each.workload.name === row.workload && isSameChange(rowOf(each), row),
  );
  return own.findLast(({ change }) => !isRestartOnly(change)) ?? own[0];
};

export const isOfEdit = (diagnosis: IncidentDiagnosis | null | undefined): boolean =>
  diagnosis?.cause?.kind === 'Configuration' || diagnosis?.cause?.kind === 'Scaling';

/** The onset moves as evidence fades, and would then make the fix a suspect. */
const hasSameOnset = ({ fault }: Weighing, { since }: IncidentDiagnosis): boolean =>
  fault.onsetMs <= Date.parse(since) + AFTER_MS.reported;

/** As a fault ends, its victims look like causes, and callers still fail after the pods are back. */
const isFading = (now: Weighing, diagnosis: IncidentDiagnosis): boolean => {
  const { cause, doubt } = diagnosis;
  if (!hasSameOnset(now, diagnosis)) return true;
  if (now.place !== cause?.name) return !now.fault.isConfirmed || isShared(cause?.kind);
  if (doubt !== undefined) return false;
  return !now.fault.isConfirmed || (cause?.kind === 'Unavailable' && isOfServer(now.fault));
};

/** Returns whether the verdicts say something new about the stored fault. Polls and telemetry bring changes late. */
export const hasNews = (now: Weighing, stored: Stored): boolean => {
  const { diagnosis, changes } = stored;
  if (diagnosis === undefined) return true;
  if (changes?.some((row) => row.suspect && verdictOf(now, row)?.check === 'Outlasted'))
    return true;
  if (isFading(now, diagnosis)) return false;
  const { cause } = now.conclusion;
  const isProven = isOfEdit(diagnosis) || diagnosis.release?.verdict === 'Cause';
  if (
    cause &&
    !isProven &&
    (cause.kind !== diagnosis.cause?.kind || cause.workload.name !== diagnosis.cause.name)
  )
    return true;
  // A CRD that was not upgraded drops the rows.
  if (changes === undefined) return false;
  const leading = changes.filter(isLeading);
  if (leading.flatMap((row) => verdictOf(now, row) ?? []).some(isRefuted)) return true;
  // After a restart, the last write of each object looks like an update without fields.
  const isNew = (row: IncidentChange): boolean =>
    leading.length === 0
      ? isLeading(row)
      : row.suspect === true &&
        (row.fields.length > 0 || row.operation !== 'Updated') &&
        !isIn(changes, row);
  return (
    (now.place === diagnosis.cause?.name || diagnosis.release === undefined) && now.rows.some(isNew)
  );
};

/** Returns whether the stored cause is a change that this process cannot weigh. */
export const isCauseUnseen = (now: Weighing, stored: Stored): boolean =>
  isOfEdit(stored.diagnosis) && rowsOf(stored).some((row) => row.suspect && !verdictOf(now, row));

const leadingRows = (
  now: Weighing,
  stored: Stored,
  diagnosis = stored.diagnosis,
): readonly IncidentChange[] => {
  const [own, earlier] = [now.rows.filter(isLeading), rowsOf(stored).filter(isLeading)];
  const isCause = (name: string | undefined, kind: string | undefined): boolean =>
    diagnosis?.cause?.name === name && diagnosis?.cause?.kind === kind;
  if (diagnosis === undefined || hasNews(now, stored)) return own;
  if (!isCause(stored.diagnosis?.cause?.name, stored.diagnosis?.cause?.kind)) return own;
  const { cause } = now.conclusion;
  const isOfDiagnosis =
    isCause(cause?.workload.name ?? now.place, cause?.kind ?? now.fault.kind) &&
    !isFading(now, diagnosis);
  return isOfDiagnosis && own.length > 0 && earlier.every((row) => isIn(now.rows, row))
    ? own
    : earlier;
};

const isStoredSuspect = (stored: Stored, row: IncidentChange): boolean =>
  rowsOf(stored).some((each) => each.suspect && isSameChange(each, row));

/** Returns the suspects that an Incident shows and keeps. No action is about a change that its approver cannot see there. */
export const suspectsFor = (now: Weighing, stored: Stored): readonly WeighedChange[] =>
  leadingRows(now, stored)
    .filter((row) => isStoredSuspect(stored, row))
    .flatMap((row) => verdictOf(now, row) ?? [])
    .filter((each) => !isNewConfigMap(each));

/** Returns whether the next report adds a suspect, which the planner gets only after that. */
export const addsSuspect = (now: Weighing, stored: Stored): boolean =>
  (stored.diagnosis === undefined || stored.changes !== undefined) &&
  leadingRows(now, stored).some((row) => row.suspect && !isStoredSuspect(stored, row));

/** A process that has started since knows less of the same deploy. */
const deployFor = ({ deployed }: Weighing, stored: Stored, suspects: readonly IncidentChange[]) => {
  const found = deployed && deployOf(deployed, suspects);
  const isSame = suspects.length > 0 && suspects.every((row) => isStoredSuspect(stored, row));
  const known = (deploy: Stored['deploy']): number =>
    (deploy?.objects.length ?? 0) + Number(deploy?.migration !== undefined);
  return isSame && known(stored.deploy) > known(found) ? stored.deploy : found;
};

/** Builds the fields of the status. @param diagnosis the one that is written with them */
export const changeFields = (
  now: Weighing | undefined,
  stored: Stored,
  diagnosis: IncidentDiagnosis | null,
): Stored => {
  if (now === undefined || diagnosis === null) return {};
  const isCurrent = hasSameOnset(now, diagnosis);
  const rows = isCurrent ? now.rows : [];
  const others = [...rows, ...rowsOf(stored).filter((row) => !isIn(rows, row))]
    .filter(({ time }) => time !== undefined)
    .map(({ suspect: _, undoCommand: __, ...row }) => row);
  const wasObserved = stored.changes !== undefined && stored.diagnosis?.since === diagnosis.since;
  const unknown = wasObserved
    ? (stored.unknownChanges ?? []).filter((kind) => !isCurrent || now.unknown.includes(kind))
    : [...now.unknown];
  const changes = listed(leadingRows(now, stored, diagnosis), others);
  return {
    changes,
    deploy: deployFor(
      now,
      stored,
      changes.filter(({ suspect }) => suspect),
    ),
    unknownChanges: unknown.length === 0 ? undefined : unknown,
  };
};
