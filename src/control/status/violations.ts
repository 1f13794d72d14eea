// SPDX-License-Identifier: Apache-2.0
/**
 * Reports a violated invariant as one Incident for each workload. It is opened once the violation has lasted for
 * `spec.for`, and resolved when the invariant holds again. The InvariantSpec owns it, so they are deleted together.
 *
 * The start of the violation is stored in the status of the InvariantSpec, so neither a crash nor a new leader creates
 * a second Incident.
 */

import type { Violation } from '../../api/incident.ts';
import { MAX_TIMELINE, timelineEntry } from '../../api/incident-timeline.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { MAX_VIOLATIONS } from '../incidents/retention.ts';
import type { IncidentReport } from '../incidents/status.ts';
import { IncidentWriter } from '../incidents/writer.ts';
import type { InvariantResult } from '../safety/invariant.ts';
import { nameOf, type WorkloadEvaluation } from './invariant-status.ts';
import type { StatusPorts } from './ports.ts';

const VIOLATED = 'InvariantViolated';

type Row = NonNullable<NonNullable<InvariantSpec['status']>['workloads']>[number];

const purposeOf = ({ spec: { description } }: InvariantSpec): string =>
  description === undefined ? '' : ` (${description})`;

const messageOf = (invariant: InvariantSpec, { workload, verdict, values }: Row): string => {
  const verb = verdict === 'False' ? 'does not hold for' : 'did not hold when last evaluated for';
  return `InvariantSpec ${invariant.metadata.name} ${verb} ${workload}: ${values}${purposeOf(invariant)}`;
};

/** The report while the invariant is violated or cannot be evaluated. */
const openReport = (invariant: InvariantSpec, row: Row): IncidentReport => ({
  state: 'Open',
  reason: VIOLATED,
  message: messageOf(invariant, row),
  openedAt: row.since,
  // Missing data is not the cause.
  ...(row.verdict === 'False' && { cause: { type: VIOLATED, summary: row.values } }),
});

const resolvedReport = (evaluation: WorkloadEvaluation | undefined): IncidentReport => ({
  state: 'Resolved',
  reason: evaluation === undefined ? 'SubjectGone' : 'SignalCleared',
  message:
    evaluation === undefined
      ? 'the workload was deleted, or the InvariantSpec no longer applies to it'
      : `the invariant holds again: ${evaluation.result.values}`,
});

/** The timeline is written once, so that a later history, such as that of a new leader, does not replace it. */
const timelineReport = (
  { status }: Violation,
  result: InvariantResult | undefined,
  nowMs: number,
): Pick<IncidentReport, 'timeline'> => {
  if (result === undefined || result.verdict === 'Unknown') return {};
  const stored = status?.timeline;
  if (stored === undefined) return result.timeline ? { timeline: [...result.timeline] } : {};
  return result.verdict === 'True'
    ? {
        timeline: [
          ...stored.slice(0, MAX_TIMELINE),
          timelineEntry(nowMs, `holds again: ${result.values}`),
        ],
      }
    : {};
};

const isDue = ({ spec }: InvariantSpec, row: Row, nowMs: number): boolean =>
  spec.enforcement !== 'Gate' &&
  row.verdict === 'False' &&
  nowMs - Date.parse(row.since) >= durationMs(spec.for);

const isAtLimit = oncePer(
  (violations: readonly Violation[]): boolean =>
    violations.filter(({ spec }) => 'invariantRef' in spec).length >= MAX_VIOLATIONS,
);

/** Opens, updates and resolves the Incidents of invariants. */
export class ViolationIncidents {
  readonly #ports: StatusPorts;
  readonly #incidents: IncidentWriter;

  constructor(ports: StatusPorts) {
    this.#ports = ports;
    this.#incidents = new IncidentWriter(ports);
  }

  /** Returns whether the namespace has reached its limit of Incidents about invariants. */
  isFull({ metadata }: InvariantSpec): boolean {
    return isAtLimit(this.#ports.state.violations(metadata.namespace));
  }

  /** Lists the Incidents of an invariant that are not resolved. */
  openOf({ metadata }: InvariantSpec): readonly Violation[] {
    return this.#ports.state
      .violationsOf(metadata)
      .filter(({ status }) => status?.state !== 'Resolved');
  }

  /** Reconciles the Incidents of one invariant. @param triggering those that get the Incident of a trigger instead */
  async reconcile(
    invariant: InvariantSpec,
    evaluations: readonly WorkloadEvaluation[],
    triggering: readonly WorkloadEvaluation[] = [],
  ): Promise<void> {
    const open = this.openOf(invariant);
    const byUid = new Map(evaluations.map((each) => [each.workload.ref.uid, each]));
    const rows = new Map(invariant.status?.workloads?.map((row) => [row.workload, row]));
    const nowMs = this.#ports.clock.wallMs();
    for (const violation of open) {
      const { uid } = violation.spec.subject.workload;
      const now = byUid.get(uid);
      const row = now && rows.get(nameOf(now.workload));
      const timeline = timelineReport(violation, now?.result, nowMs);
      if (now === undefined || now.result.verdict === 'True') {
        await this.#incidents.report(violation, { ...resolvedReport(now), ...timeline });
      } else if (row !== undefined) {
        await this.#incidents.report(violation, { ...openReport(invariant, row), ...timeline });
      }
    }
    const reported = new Set([
      ...open.map(({ spec }) => spec.subject.workload.uid),
      ...triggering.map(({ workload }) => workload.ref.uid),
    ]);
    for (const { workload, result } of evaluations) {
      const row = rows.get(nameOf(workload));
      if (result.verdict !== 'False' || row === undefined || reported.has(workload.ref.uid))
        continue;
      if (isDue(invariant, row, nowMs) && !this.isFull(invariant))
        await this.#incidents.open({
          kind: 'invariant',
          invariant,
          workload: workload.ref,
          since: row.since,
        });
    }
  }
}
