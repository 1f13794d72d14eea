// SPDX-License-Identifier: Apache-2.0
/** Adds up the stored totals and the present objects, for `report` and the Policies screen. */
import { type Row, TRACK_RECORD_NAME, type TrackRecord } from '../../api/track-record.ts';
import {
  type Counts,
  type IncidentCounter,
  RECORD_DAYS,
  REMEDY_COUNTERS,
  type RemedyCounter,
  sumOf,
} from '../../base/domain/actions/track-record.ts';
import { isWaivable } from '../../base/domain/reasons/approval.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import { counted } from '../../base/domain/text/format.ts';
import { isFailure } from '../../control/incidents/text/facts.ts';
import {
  type History,
  withHistory,
  workloadOf,
} from '../../control/incidents/track-record/count.ts';
import { returnsOf } from '../../control/incidents/track-record/results.ts';
import { periodStartMs } from '../../control/incidents/track-record/totals.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import type {
  IncidentTotals,
  ReasonTotals,
  RemedyTotals,
  TrackRecordReport,
} from '../model/track-record.ts';
import { type AdviceFacts, modeAdvice } from './mode-advice.ts';
import { isUnresolved } from './objects.ts';

const RECURRING = { least: 2, rows: 10 } as const;

/** The objects of any number of namespaces. */
export interface ReportFacts extends History, Omit<AdviceFacts, 'rows'> {
  readonly records: readonly TrackRecord[];
  readonly policies: readonly KubeObject[];
  readonly nowMs: UnixMs;
}

interface IncidentRow {
  readonly time: string;
  readonly subject: string;
  readonly counts: Counts<IncidentCounter | 'open'>;
}

const byNamespace = <T extends Pick<TrackRecord, 'metadata'>>(all: readonly T[]) =>
  Map.groupBy(all, ({ metadata }) => metadata.namespace);

const rowsByNamespace = (facts: ReportFacts) => {
  const records = byNamespace(
    facts.records.filter(({ metadata }) => metadata.name === TRACK_RECORD_NAME),
  );
  const [incidents, actions, approvals] = [
    byNamespace(facts.incidents),
    byNamespace(facts.actions),
    byNamespace(facts.approvals),
  ];
  return [...new Set([...records.keys(), ...incidents.keys(), ...actions.keys()])]
    .sort()
    .map((namespace) => {
      const history = {
        incidents: incidents.get(namespace) ?? [],
        actions: actions.get(namespace) ?? [],
        approvals: approvals.get(namespace) ?? [],
      };
      const totals = withHistory(records.get(namespace)?.[0]?.status ?? {}, history, facts.nowMs);
      const open = history.incidents
        .filter((each) => isFailure(each) && isUnresolved(each))
        .map(
          (each): IncidentRow => ({
            time: each.status?.openedAt ?? timeText(facts.nowMs),
            subject: workloadOf(each),
            counts: { open: 1, returns: returnsOf(each.status) },
          }),
        );
      return {
        namespace,
        remedies: [...totals.remedies.days, ...totals.remedies.recent],
        incidents: open.concat(totals.incidents.days, totals.incidents.recent),
      };
    });
};

const incidentTotals = (rows: readonly IncidentRow[]): IncidentTotals => {
  const { healed = 0, goneByItself = 0, fixedBySomeone = 0, unknown = 0, open = 0 } = sumOf(rows);
  const total = healed + goneByItself + fixedBySomeone + unknown + open;
  const shareWithoutManualFix = total === 0 ? null : (healed + goneByItself) / total;
  return { total, healed, goneByItself, fixedBySomeone, unknown, open, shareWithoutManualFix };
};

const summaryOf = (
  { total, healed, goneByItself }: IncidentTotals,
  isComplete: boolean,
): string => {
  if (total === 0)
    return isComplete ? 'No Incident is on record.' : 'The record could not be read in full.';
  const count = healed + goneByItself;
  const text = `${count} of ${counted(total, 'Incident')} (${Math.floor((100 * count) / total)} %) ended without a manual fix.`;
  return isComplete ? text : `${text} A part of the record could not be read.`;
};

/** The subject of a rule is the kind of its policy, the policy and the step. */
const remedyOf = ({
  action = '',
  subject,
}: {
  action?: string | undefined;
  subject: string;
}): string => {
  const [, policy, step] = subject.split('/');
  return step === undefined ? action : `${action} (${policy}/${step})`;
};

const ZEROS = Object.fromEntries(Object.keys(REMEDY_COUNTERS).map((name) => [name, 0]));

const reasonTotals = (namespace: string, rows: readonly Row<RemedyCounter>[]): ReasonTotals[] =>
  [...new Set(rows.flatMap(({ reasons = [] }) => reasons))].sort().map((reason) => {
    const counts = sumOf<RemedyCounter>(rows.filter(({ reasons }) => reasons?.includes(reason)));
    return {
      namespace,
      reason,
      isWaivable: isWaivable(reason),
      ...ZEROS,
      ...counts,
    } as ReasonTotals;
  });

export const trackRecordReport = (facts: ReportFacts): TrackRecordReport => {
  const all = rowsByNamespace(facts);
  const totals = incidentTotals(all.flatMap(({ incidents }) => incidents));
  const firstMs = all
    .flatMap(({ incidents, remedies }) => [...incidents, ...remedies])
    .reduce((ms, { time }) => Math.min(ms, Date.parse(time)), Infinity);
  const workloads = all.flatMap(({ namespace, incidents }) =>
    [...Map.groupBy(incidents, ({ subject }) => subject)].map(([workload, rows]) => {
      const { total } = incidentTotals(rows);
      return {
        namespace,
        workload,
        incidents: total,
        occurrences: total + (sumOf(rows).returns ?? 0),
      };
    }),
  );
  return {
    days: RECORD_DAYS,
    since: Number.isFinite(firstMs)
      ? timeText(Math.max(firstMs, periodStartMs(facts.nowMs))).slice(0, 10)
      : null,
    summary: summaryOf(totals, facts.isComplete),
    incidents: totals,
    namespaces: all
      .map(({ namespace, incidents }) => ({ namespace, ...incidentTotals(incidents) }))
      .filter(({ total }) => total > 0),
    remedies: all.flatMap(({ namespace, remedies }) =>
      [...Map.groupBy(remedies, remedyOf)]
        .map(
          ([action, rows]) =>
            ({ namespace, action, ...ZEROS, ...sumOf<RemedyCounter>(rows) }) as RemedyTotals,
        )
        .sort((a, b) => a.action.localeCompare(b.action)),
    ),
    reasons: all.flatMap(({ namespace, remedies }) => reasonTotals(namespace, remedies)),
    recurring: workloads
      .filter(({ workload, occurrences }) => workload !== '' && occurrences >= RECURRING.least)
      .sort((a, b) => b.occurrences - a.occurrences)
      .slice(0, RECURRING.rows),
    advice: modeAdvice(facts.policies, {
      ...facts,
      rows: new Map(all.map(({ namespace, remedies }) => [namespace, remedies])),
    }),
  };
};
