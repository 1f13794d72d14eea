// SPDX-License-Identifier: Apache-2.0
/**
 * Builds `status.investigation` of an Incident from the clues. It has no rates, which would cause a write after each
 * read.
 */

import type { Incident } from '../../../../api/incident.ts';
import {
  type IncidentInvestigation,
  INVESTIGATION_LIMITS as MAX,
} from '../../../../api/incident-investigation.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isEdit } from '../../../../base/domain/diagnosis/change.ts';
import type {
  Clue,
  CluesOf,
  DependencyClue,
  ErrorClue,
  Investigation,
  WorkerClue,
} from '../../../../base/domain/diagnosis/clue.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { withholdsIn, withoutWithheldText } from './withheld.ts';
import { errorOfWorker, STALL_TEXTS, stallOf } from './workers/stall.ts';

/** Onsets that are closer than this are estimates for the same fault. */
const SAME_FAULT_MS = 120_000;
const MAX_ERRORS_OF_WORKLOAD = 2;
const MAX_WORKLOADS = 3;

type WorkerRow = NonNullable<IncidentInvestigation['workers']>[number];

const idOf = ({ kind, name }: WorkloadRef): string => `${kind}/${name}`;
const truncated = (text: string, length: number): string => text.slice(0, length).toWellFormed();

/** @param before how often the error was logged before the fault; `null`: not known */
const historyOf = (before: number | null): string => {
  if (before === null) return 'Unknown';
  return before > 0 ? 'MoreFrequent' : 'New';
};

const errorRow = ({
  workload,
  container,
  classes: [errorClass],
  quote,
  perMinute: { before },
  pods,
  cleanPods,
  continues,
}: ErrorClue) => ({
  workload: idOf(workload),
  container,
  ...(errorClass && { errorClass }),
  ...(quote && { line: truncated(quote, MAX.line) }),
  history: historyOf(before),
  pods: pods.map(({ name }) => name).sort(),
  continues,
  cleanPods: cleanPods.length,
});

const dependencyRow = ({
  workload,
  host,
  server,
  sources,
  state,
  restartedMs,
  changes,
}: DependencyClue) => {
  const change = changes.findLast(isEdit);
  return {
    workload: idOf(workload),
    host: truncated(host, MAX.name),
    ...(server && { server: idOf(server) }),
    sources: sources.map(({ type, name }) => ({ type, name: truncated(name, MAX.name) })),
    state,
    ...(restartedMs !== undefined && { restartedAt: timeText(restartedMs) }),
    ...(change && { changedAt: timeText(change.atMs) }),
  };
};

const workerRow = (clue: WorkerClue, onsetMs: UnixMs) => {
  const { classes: [errorClass] = [], quote } = errorOfWorker(clue) ?? {};
  return {
    workload: idOf(clue.workload),
    state: stallOf(clue, onsetMs) ?? (clue.state === 'Working' ? clue.state : 'Unknown'),
    ...(errorClass && { errorClass }),
    ...(quote && { line: truncated(quote, MAX.line) }),
  };
};

export const investigationRows = (
  { clues, checked }: Omit<Investigation, 'isPending'>,
  onsetMs: UnixMs,
): IncidentInvestigation => {
  const cluesOfType = <T extends Clue['type']>(type: T) =>
    clues.filter((each): each is Extract<Clue, { type: T }> => each.type === type);
  const workers = cluesOfType('Worker')
    .filter(({ isSubject }) => !isSubject)
    .slice(0, MAX.workers)
    .map((each) => workerRow(each, onsetMs));
  return {
    since: timeText(onsetMs),
    errors: [...Map.groupBy(cluesOfType('Error'), ({ workload }) => workload.uid).values()]
      .flatMap((errors) => errors.slice(0, MAX_ERRORS_OF_WORKLOAD))
      .slice(0, MAX.errors)
      .map(errorRow),
    probes: cluesOfType('Probe')
      .slice(0, MAX.probes)
      .map(({ workload, probe, result, status, quote }) => ({
        workload: idOf(workload),
        probe,
        result,
        ...(status !== undefined && { status }),
        ...(result === 'Failed' && quote && { output: quote }),
      })),
    fullClaims: cluesOfType('Volume')
      .slice(0, MAX.claims)
      .map(({ workload, claim }) => ({ workload: idOf(workload), name: claim })),
    dependencies: cluesOfType('Dependency').slice(0, MAX.dependencies).map(dependencyRow),
    ...(workers.length > 0 && { workers }),
    checked: checked
      .slice(0, MAX.checked)
      .map((each) => ({ ...each, workload: idOf(each.workload) })),
  };
};

/** Concatenates lists. If several have items about one workload, only those of the first list are kept. */
const firstForEachWorkload = <T extends { readonly workload: WorkloadRef }>(
  lists: readonly (readonly T[])[],
): readonly T[] => {
  const firstListWith = (uid: string): number =>
    lists.findIndex((list) => list.some(({ workload }) => workload.uid === uid));
  return lists.flatMap((list, index) =>
    list.filter(({ workload }) => firstListWith(workload.uid) === index),
  );
};

const merged = (all: readonly Investigation[]): Omit<Investigation, 'isPending'> => ({
  clues: firstForEachWorkload(all.map(({ clues }) => clues)),
  checked: firstForEachWorkload(all.map(({ checked }) => checked)),
});

/**
 * Adds `earlierState` to the row of a backend that is Ready again, so that the Incident still shows that it was not.
 */
const withEarlierState = (
  row: IncidentInvestigation['dependencies'][number],
  before: IncidentInvestigation,
) => {
  const storedRow = before.dependencies.find(
    ({ workload, host, server }) =>
      workload === row.workload && host === row.host && server === row.server,
  );
  const earlierState = storedRow?.earlierState ?? storedRow?.state ?? 'Ready';
  return row.state === 'Ready' && earlierState !== 'Ready' ? { ...row, earlierState } : row;
};

/** A new pod, or the end of the fault, must not erase what was wrong with a worker. */
const withEarlierStall = (row: WorkerRow, before: IncidentInvestigation): WorkerRow => {
  const stored = before.workers?.find(({ workload }) => workload === row.workload);
  return stored && stored.state in STALL_TEXTS && !(row.state in STALL_TEXTS) ? stored : row;
};

/** Errors that continue say more than errors that have stopped, and those say more than none. */
const weightOf = (errors: IncidentInvestigation['errors']): number =>
  Math.max(0, ...errors.map(({ continues }) => (continues ? 2 : 1)));

/** Returns whether new pods log only some of the errors of those that they replaced. A fix has then ended the others. */
const isOnlyRest = (
  errors: IncidentInvestigation['errors'],
  stored: IncidentInvestigation['errors'],
): boolean => {
  const linesOf = (rows: typeof errors) =>
    new Set(rows.flatMap((row) => (row.continues ? `${row.workload} ${row.line}` : [])));
  const [now, before] = [linesOf(errors), linesOf(stored)];
  const podsNow = errors.flatMap(({ pods }) => pods);
  const hasEnded = ({ workload, line, pods }: (typeof stored)[number]): boolean =>
    !now.has(`${workload} ${line}`) && !pods.some((pod) => podsNow.includes(pod));
  return now.isSubsetOf(before) && stored.some((row) => row.continues && hasEnded(row));
};

/** Picks the workloads to investigate, the Incident's subject first. */
const workloadsOf = (symptoms: readonly Evidence[], subjectUid: string): readonly WorkloadRef[] => {
  const workloads = symptoms.flatMap(({ subject }) => subject.workload ?? []);
  const distinct = new Map(workloads.map((each) => [each.uid, each]));
  const isSubject = ({ uid }: WorkloadRef): number => Number(uid === subjectUid);
  return [...distinct.values()]
    .sort((a, b) => isSubject(b) - isSubject(a) || a.name.localeCompare(b.name))
    .slice(0, MAX_WORKLOADS);
};

/**
 * Returns the rows to store. The stored rows are kept when the symptoms are gone, while reads are pending, and where
 * they say more than the new ones. Symptoms in other namespaces are left out.
 */
const newestRows = (
  cluesOf: CluesOf,
  { metadata, spec, status }: Incident,
  fault: { readonly symptoms: readonly Evidence[] } | null,
): IncidentInvestigation | undefined => {
  const stored = status?.investigation;
  const symptoms = (fault?.symptoms ?? []).filter(
    ({ subject }) => subject.workload?.namespace === metadata.namespace,
  );
  if (symptoms.length === 0) return stored;
  const onsetMs = Math.min(...symptoms.map(beganAtMs));
  const investigations = workloadsOf(symptoms, spec.subject.workload.uid).map((each) =>
    cluesOf(each, onsetMs),
  );
  // Rows with a much earlier onset are about a previous fault, and are dropped.
  const rowsOfThisFault =
    stored && onsetMs - Date.parse(stored.since) < SAME_FAULT_MS ? stored : undefined;
  if (investigations.some(({ isPending }) => isPending)) return rowsOfThisFault;
  const rows = investigationRows(merged(investigations), onsetMs);
  if (rowsOfThisFault === undefined) return rows;
  const { since, errors, fullClaims } = rowsOfThisFault;
  return {
    ...rows,
    since,
    dependencies: rows.dependencies.map((row) => withEarlierState(row, rowsOfThisFault)),
    ...(rows.workers && {
      workers: rows.workers.map((row) => withEarlierStall(row, rowsOfThisFault)),
    }),
    probes: rows.probes.length > 0 ? rows.probes : rowsOfThisFault.probes,
    // A symptom goes on firing for a while after its fault has ended. The logs then say less, and must not replace the
    // errors that explained it.
    ...((weightOf(rows.errors) < weightOf(errors) || isOnlyRest(rows.errors, errors)) && {
      errors,
      fullClaims,
    }),
  };
};

/**
 * Returns `status.investigation` for an Incident. Text is withheld last, so that a `no-log-quotes` mark that is set
 * during the fault also removes the lines that were stored before it.
 */
export const investigationStatus = (
  cluesOf: CluesOf,
  incident: Incident,
  fault: { readonly symptoms: readonly Evidence[] } | null,
  state: ClusterState,
): IncidentInvestigation | undefined => {
  const rows = newestRows(cluesOf, incident, fault);
  const subject = { ...incident.spec.subject.workload, namespace: incident.metadata.namespace };
  return rows && withoutWithheldText(rows, subject, withholdsIn(state));
};
