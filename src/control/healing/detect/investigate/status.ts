// SPDX-License-Identifier: Apache-2.0
/** Builds `status.investigation`. It has no rates, which would cause a write after each read. Pure. */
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
} from '../../../../base/domain/diagnosis/clue.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { withholdsIn, withoutWithheldText } from './withheld.ts';

/** Onsets that are closer than this are estimates for the same fault. */
const SAME_FAULT_MS = 120_000;
const MAX_ERRORS_OF_WORKLOAD = 2;
const MAX_WORKLOADS = 3;

const idOf = ({ kind, name }: WorkloadRef): string => `${kind}/${name}`;
const cut = (text: string, length: number): string => text.slice(0, length).toWellFormed();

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
  ...(quote && { line: cut(quote, MAX.line) }),
  history: before === null ? 'Unknown' : before > 0 ? 'MoreFrequent' : 'New',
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
    host: cut(host, MAX.name),
    ...(server && { server: idOf(server) }),
    sources: sources.map(({ type, name }) => ({ type, name: cut(name, MAX.name) })),
    state,
    ...(restartedMs !== undefined && { restartedAt: timeText(restartedMs) }),
    ...(change && { changedAt: timeText(change.atMs) }),
  };
};

export const investigationRows = (
  { clues, checked }: Omit<Investigation, 'isPending'>,
  onsetMs: UnixMs,
): IncidentInvestigation => {
  const all = <T extends Clue['type']>(type: T) =>
    clues.filter((each): each is Extract<Clue, { type: T }> => each.type === type);
  return {
    since: timeText(onsetMs),
    errors: [...Map.groupBy(all('Error'), ({ workload }) => workload.uid).values()]
      .flatMap((own) => own.slice(0, MAX_ERRORS_OF_WORKLOAD))
      .slice(0, MAX.errors)
      .map(errorRow),
    probes: all('Probe')
      .slice(0, MAX.probes)
      .map(({ workload, probe, result, status, quote }) => ({
        workload: idOf(workload),
        probe,
        result,
        ...(status !== undefined && { status }),
        ...(result === 'Failed' && quote && { output: quote }),
      })),
    fullClaims: all('Volume')
      .slice(0, MAX.claims)
      .map(({ workload, claim }) => ({ workload: idOf(workload), name: claim })),
    dependencies: all('Dependency').slice(0, MAX.dependencies).map(dependencyRow),
    checked: checked
      .slice(0, MAX.checked)
      .map((each) => ({ ...each, workload: idOf(each.workload) })),
  };
};

/** Of a workload that several have examined, the first one counts. */
const joined = (all: readonly Investigation[]): Omit<Investigation, 'isPending'> => {
  const once = <T extends { readonly workload: WorkloadRef }>(lists: readonly (readonly T[])[]) =>
    lists.flatMap((own, index) =>
      own.filter(
        ({ workload }) =>
          lists.findIndex((list) => list.some((each) => each.workload.uid === workload.uid)) ===
          index,
      ),
    );
  return {
    clues: once(all.map(({ clues }) => clues)),
    checked: once(all.map(({ checked }) => checked)),
  };
};

const withEarlierState = (
  row: IncidentInvestigation['dependencies'][number],
  before: IncidentInvestigation,
) => {
  const { state = 'Ready', earlierState = state } =
    before.dependencies.find(
      ({ workload, host, server }) =>
        workload === row.workload && host === row.host && server === row.server,
    ) ?? {};
  return row.state === 'Ready' && earlierState !== 'Ready' ? { ...row, earlierState } : row;
};

/** What was seen outlasts the pods and the symptoms. Those of other namespaces are left out. */
const newestRows = (
  cluesOf: CluesOf,
  { metadata, spec, status }: Incident,
  fault: { readonly symptoms: readonly Evidence[] } | null,
): IncidentInvestigation | undefined => {
  const stored = status?.investigation;
  const own = (fault?.symptoms ?? []).filter(
    ({ subject }) => subject.workload?.namespace === metadata.namespace,
  );
  if (own.length === 0) return stored;
  const onsetMs = Math.min(...own.map(beganAtMs));
  const isSubject = ({ uid }: WorkloadRef): number => Number(uid === spec.subject.workload.uid);
  const found = [
    ...new Map(
      own.flatMap(({ subject }) => subject.workload ?? []).map((each) => [each.uid, each]),
    ).values(),
  ]
    .sort((a, b) => isSubject(b) - isSubject(a) || a.name.localeCompare(b.name))
    .slice(0, MAX_WORKLOADS)
    .map((each) => cluesOf(each, onsetMs));
  const before = stored && onsetMs - Date.parse(stored.since) < SAME_FAULT_MS ? stored : undefined;
  if (found.some(({ isPending }) => isPending)) return before;
  const rows = investigationRows(joined(found), onsetMs);
  if (before === undefined) return rows;
  const { since, errors, fullClaims } = before;
  // An alarm outlasts its fault, and what the pods log then must not replace the reason.
  const weightOf = (all: typeof errors): number =>
    Math.max(0, ...all.map(({ continues }) => 1 + Number(continues)));
  return {
    ...rows,
    since,
    dependencies: rows.dependencies.map((row) => withEarlierState(row, before)),
    probes: rows.probes.length > 0 ? rows.probes : before.probes,
    ...(weightOf(rows.errors) < weightOf(errors) && { errors, fullClaims }),
  };
};

/** A mark that is set during the fault also removes the lines that were stored before it. */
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
