// SPDX-License-Identifier: Apache-2.0
/** Builds the rows of `status.changes`. */

import { type IncidentChange, CHANGE_LIMITS as MAX } from '../../../../api/incident-changes.ts';
import { fieldText, type ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import type { Candidate, FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { BEFORE_MS, isAfterOnset } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import type { Involved } from './involved.ts';
import { idOf, isSameWrite } from './leads.ts';
import type { SecretsToCheck } from './secrets.ts';
import { undoCommandOf } from './undo-command.ts';

/** @param untilMs a change that took effect only after this time gets no `effectiveTime` */
const rowOf = (
  { change, workload }: Pick<Candidate & Involved, 'change' | 'workload'>,
  untilMs = Infinity,
): IncidentChange => {
  const { kind, object, operation, fields, manager, atMs, loadedMs = Infinity } = change;
  // The start of a container with the change is preferred. `Infinity` stands for a missing time, and is never picked.
  const effectiveMs = [loadedMs, change.effectiveMs ?? Infinity].find((ms) => ms < untilMs);
  return {
    type: kind,
    kind: object.kind,
    name: object.name.slice(0, MAX.name),
    operation,
    fields: fields.slice(0, MAX.fields).map((each) => fieldText(each).slice(0, MAX.field)),
    ...(manager !== '' && { manager: manager.slice(0, MAX.manager) }),
    time: timeText(atMs),
    ...(effectiveMs !== undefined && { effectiveTime: timeText(effectiveMs) }),
    workload: workload.name,
  };
};

/** Builds the row of a suspect. An undo command that is too long is left out, because a part of it would be wrong. */
export const suspectRowOf: typeof rowOf = (suspect, untilMs) => {
  const undoCommand = undoCommandOf(suspect.change);
  const showsCommand = undoCommand !== undefined && undoCommand.length <= MAX.command;
  return { ...rowOf(suspect, untilMs), ...(showsCommand && { undoCommand }), suspect: true };
};

/** The row for a release that the pods show, but that the change log does not have. */
export const unloggedReleaseRow = ({ workload: { kind, name } }: Involved): IncidentChange => ({
  type: 'Template',
  kind,
  name,
  operation: 'Updated',
  fields: [],
  workload: name,
  suspect: true,
});

export const secretRows = ({ workload, names }: SecretsToCheck): readonly IncidentChange[] =>
  names.map((name) => ({
    type: 'Secret',
    kind: 'Secret',
    name,
    fields: [],
    workload: workload.name,
  }));

/**
 * Returns the rows of the changes that took effect within `BEFORE_MS.listed` before a fault. A workload with the role
 * `other` is left out, unless something suggests that the cause calls it.
 */
export const recentRows = (
  candidates: readonly (Candidate & Involved)[],
  fault: FaultFacts,
): readonly IncidentChange[] =>
  candidates
    .filter(
      ({ role, change, isAddressed, isLinked }) =>
        (role !== 'other' || isAddressed || isLinked) && !isAfterOnset(change, fault),
    )
    .map((each) => rowOf(each, fault.untilMs))
    .filter(
      ({ time = '', effectiveTime = time }) =>
        Date.parse(effectiveTime) >= fault.onsetMs - BEFORE_MS.listed,
    );

const msOf = ({ time }: IncidentChange): number => Date.parse(time ?? '') || 0;

export const isListed = (rows: readonly IncidentChange[], row: IncidentChange): boolean =>
  rows.some((each) => isSameWrite(idOf(each), idOf(row)));

export const isRowOf = (change: ObservedChange, row: IncidentChange): boolean =>
  change.object.name === row.name && isSameWrite(change, idOf(row));

/** Lists each change once: first the leading rows, then the newest of the others. */
export const mergeRows = (
  leading: readonly IncidentChange[],
  others: readonly IncidentChange[],
): IncidentChange[] => {
  const rows: IncidentChange[] = [];
  for (const row of [...leading, ...others.toSorted((a, b) => msOf(b) - msOf(a))])
    if (rows.length < MAX.rows && !isListed(rows, row)) rows.push(row);
  return rows;
};
