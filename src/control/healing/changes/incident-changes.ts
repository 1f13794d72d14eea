// SPDX-License-Identifier: Apache-2.0
/**
 * Adds the changes to the report on an Incident. A suspect may alter the diagnosis that is stored, so the one from the
 * telemetry is remembered: the next is compared with that, and a suspect that no longer fits leaves no trace.
 */
import type { Incident, IncidentStatus } from '../../../api/incident.ts';
import type { IncidentChange } from '../../../api/incident-changes.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import { FairMap } from '../../../base/domain/bounded-cache.ts';
import { isSameStatus } from '../../../kubernetes/client/write-status.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import type { IncidentReport } from '../../incidents/status.ts';
import { causeOf } from '../causes/status.ts';
import type { HealingPorts } from '../ports.ts';
import { changesBefore, type Explanation, explanationOf } from './explanation.ts';
import { faultOf, involvedIn } from './fault.ts';
import { isSameChange, listed } from './rows.ts';
import type { ChangeTracker } from './tracker.ts';

const MAX_INCIDENTS = 1_024;
/** Polls and telemetry bring changes late, but only at first. */
const EXPLAIN_MS = { early: 5_000, later: 60_000, earlyFor: 120_000 } as const;

const STANDINGS = {
  confirmed: { reason: 'NoRemedy', message: 'no action of the policy undoes this change' },
  doubted: {
    reason: 'NotConfident',
    message: 'no action is taken, because the root cause is not confirmed',
  },
} as const;

interface Remembered {
  readonly atMs: number;
  readonly report: Pick<IncidentReport, 'reason' | 'message'> & {
    readonly diagnosis: IncidentDiagnosis;
  };
  readonly explanation: Explanation;
  /** The diagnosis of the report is still the one that another process has stored, with its suspect in it. */
  readonly isInherited: boolean;
}

const keyOf = ({ metadata, status }: Incident): string =>
  `${metadata.uid} ${status?.occurrences?.count ?? 1}`;

const isLeading = ({ suspect, type }: IncidentChange): boolean =>
  suspect === true || type === 'Secret';

/** Keeps what was found earlier and no longer can be: the pods that showed it are gone, or another process saw it. */
const withEarlier = (now: Explanation, earlier: Explanation, isSameFault: boolean): Explanation => {
  const isLost = (row: IncidentChange): boolean =>
    !now.changes.some((each) => isSameChange(each, row));
  const suspects = earlier.changes.filter(isLeading);
  const hasNew = now.changes.some(
    (row) =>
      row.suspect &&
      row.fields.length + Number(row.operation !== 'Updated') > 0 &&
      !earlier.changes.some((each) => isSameChange(each, row)),
  );
  if (
    isSameFault &&
    suspects.length > 0 &&
    !hasNew &&
    (suspects.some(isLost) || !now.changes.some(isLeading))
  )
    return earlier;
  const others = [...now.changes, ...earlier.changes.filter((row) => row.time && isLost(row))];
  return {
    ...now,
    changes: listed(
      now.changes.filter(isLeading),
      others.map(({ suspect: _, undoCommand: __, ...row }) => row),
    ),
  };
};

const isSameCause = (a: IncidentDiagnosis | undefined, b: IncidentDiagnosis): boolean =>
  a?.cause?.name === b.cause?.name && a?.cause?.kind === b.cause?.kind;

/** Why nothing is done must agree with the cause that is shown. */
const standingOf = (
  { reason, foldedInto }: IncidentReport,
  plain: IncidentDiagnosis,
  shown: IncidentDiagnosis,
) => {
  const isIdle =
    ['NoRemedy', 'NotConfident', 'Inhibited'].includes(reason ?? '') && foldedInto === undefined;
  if (!isIdle || (isSameCause(plain, shown) && plain.doubt === shown.doubt)) return {};
  return shown.doubt === undefined ? STANDINGS.confirmed : STANDINGS.doubted;
};

const storedIn = ({
  diagnosis,
  changes = [],
  unknownChanges = [],
}: Partial<IncidentStatus> = {}): Explanation | undefined =>
  diagnosis && { diagnosis, changes, unknown: unknownChanges, followed: [] };

/** Keeps a cause that a change has given. All else, such as the verdict on a release, goes on changing. */
const withCauseOf = (earlier: IncidentDiagnosis, plain: IncidentDiagnosis): IncidentDiagnosis =>
  ['Configuration', 'Scaling'].includes(earlier.cause?.kind ?? '')
    ? { ...earlier, symptoms: plain.symptoms, impact: plain.impact }
    : plain;

const fieldsOf = ({ changes, unknown }: Explanation) => ({
  changes: [...changes],
  unknownChanges: unknown.length === 0 ? undefined : [...unknown],
});

export class IncidentChanges {
  readonly #ports: HealingPorts;
  readonly #tracker: ChangeTracker;
  readonly #remembered = new FairMap<Remembered>(MAX_INCIDENTS);

  constructor(ports: HealingPorts, tracker: ChangeTracker) {
    this.#ports = ports;
    this.#tracker = tracker;
  }

  /** Returns an Incident as it would be without {@link explain}. */
  plain(incident: Incident): Incident {
    const { status } = incident;
    const { report, explanation } = this.#remembered.get(keyOf(incident)) ?? {};
    if (!status?.diagnosis || report === undefined || report.diagnosis === explanation?.diagnosis)
      return incident;
    const hasOwnStanding = Object.values(STANDINGS).some(
      ({ message }) => message === status.message,
    );
    return {
      ...incident,
      status: { ...status, ...(hasOwnStanding ? report : { diagnosis: report.diagnosis }) },
    };
  }

  async explain(incident: Incident, report: IncidentReport): Promise<IncidentReport> {
    const { diagnosis: plain, reason, message } = report;
    if (plain === undefined) return { ...report, ...changesBefore(this.#ports.state, incident) };
    const nowMs = this.#ports.clock.monoMs();
    const last = this.#remembered.get(keyOf(incident));
    const isEarly = this.#ports.clock.wallMs() - occurredAtMs(incident) < EXPLAIN_MS.earlyFor;
    const isCurrent =
      last !== undefined &&
      nowMs - last.atMs < (isEarly ? EXPLAIN_MS.early : EXPLAIN_MS.later) &&
      isSameStatus(last.report.diagnosis, plain);
    const explanation = isCurrent
      ? last.explanation
      : await this.#find(incident, plain, report, last);
    // The fix is a change too, and decides the outcome.
    if (isCurrent) await this.#tracker.refresh(explanation.followed, Date.parse(plain.since));
    this.#remembered.set(incident.metadata.namespace, keyOf(incident), {
      atMs: isCurrent ? last.atMs : nowMs,
      report: { diagnosis: isCurrent ? last.report.diagnosis : plain, reason, message },
      explanation,
      isInherited: last
        ? last.isInherited && isSameCause(last.report.diagnosis, plain)
        : isSameCause(incident.status?.diagnosis, plain),
    });
    const { diagnosis } = explanation;
    return {
      ...report,
      ...standingOf(report, plain, diagnosis),
      diagnosis,
      ...(!isSameStatus(diagnosis, plain) && { cause: causeOf(diagnosis) }),
      ...fieldsOf(explanation),
    };
  }

  async #find(
    incident: Incident,
    plain: IncidentDiagnosis,
    { outage }: IncidentReport,
    last: Remembered | undefined,
  ): Promise<Explanation> {
    const { state, clock } = this.#ports;
    const detectedMs = incident.status ? occurredAtMs(incident) : clock.wallMs();
    const fault = faultOf(incident.metadata.namespace, plain, outage, detectedMs);
    const involved = () =>
      involvedIn(incident, plain, state, (uid) => this.#tracker.calleesOf(uid));
    await this.#tracker.refresh(involved(), fault.onsetMs);
    const now = explanationOf(state, plain, involved(), fault);
    const earlier = last?.explanation ?? storedIn(incident.status);
    if (earlier === undefined) return now;
    const isSameFault =
      last === undefined || last.isInherited || isSameCause(last.report.diagnosis, plain);
    const kept = withEarlier(now, earlier, isSameFault);
    const wasObserved =
      incident.status?.changes !== undefined && earlier.diagnosis.since === plain.since;
    return {
      followed: now.followed,
      changes: kept.changes,
      diagnosis: kept === earlier ? withCauseOf(earlier.diagnosis, plain) : now.diagnosis,
      unknown: now.unknown.filter((kind) => !wasObserved || earlier.unknown.includes(kind)),
    };
  }
}
