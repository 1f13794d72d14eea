// SPDX-License-Identifier: Apache-2.0
/** Rates the present harm of an Incident from its stored status, and only from what its own namespace shows. Pure. */

import type { Incident, IncidentStatus, Violation } from '../../api/incident.ts';
import { COURSE_LIMITS } from '../../api/incident-course.ts';
import {
  type ImpactLevel,
  outageLevel,
  worstLevel,
} from '../../base/domain/diagnosis/impact-level.ts';
import { UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import { PLATFORM } from '../../base/domain/evidence/platform.ts';
import type { QuorumVerdict } from '../../base/domain/reasons/controllers.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import { BACKLOG, BACKLOG_CLASSES } from '../../base/domain/telemetry/queue.ts';
import { notServingIn } from './not-serving.ts';
import { detectorOf } from './text/facts.ts';

/** Longer than the kubelet's longest backoff and a short run, so that a crash loop keeps its level. */
const AFTER_KILL_MS = 15 * 60_000;

const IMPACT_BY_VERDICT: Readonly<Record<QuorumVerdict, ImpactLevel>> = {
  NoMajority: 'Outage',
  Stalled: 'Outage',
  NoPrimary: 'Outage',
  WritesRefused: 'Outage',
  DataLost: 'Failing',
  TwoPrimaries: 'Failing',
  Crashed: 'Degraded',
  Isolated: 'Degraded',
  Partial: 'Degraded',
  Asymmetric: 'Degraded',
  NotReplicating: 'Degraded',
  Lagging: 'Degraded',
  ObserverPartition: 'Unknown',
  ObserverSuspect: 'Unknown',
  MinorityView: 'Unknown',
  Unknown: 'Unknown',
  CannotFailOver: 'AtRisk',
  Healthy: 'None',
};
const GROUP_IMPACT = { ...IMPACT_BY_VERDICT, member: 'Degraded', group: 'Outage' } as const;

type Rating = (status: Partial<IncidentStatus>, nowMs: UnixMs) => ImpactLevel;

const shows = ({ evidence = [] }: Partial<IncidentStatus>, classification: string): boolean =>
  evidence.some((each) => each.classification === classification);

/** The errors and outages that follow from a kill get no Incident of their own, so the kill stands for them. */
const ofLeak: Rating = ({ occurrences, openedAt }, nowMs) => {
  const { lastKilledAt, crashes = 0, lastOccurredAt = openedAt } = occurrences ?? {};
  const ends = [lastKilledAt, crashes > 0 ? lastOccurredAt : undefined];
  return ends.some((time = '') => nowMs - Date.parse(time) < AFTER_KILL_MS) ? 'Failing' : 'AtRisk';
};

/** A detector that is not listed means Degraded. */
const RATING_BY_DETECTOR: ReadonlyMap<string, Rating> = new Map(
  Object.entries<Rating>({
    [UNAVAILABLE]: ({ outage, diagnosis }) =>
      outage === undefined ? 'Unknown' : outageLevel({ ...outage, doubt: diagnosis?.doubt }),
    ErrorRate: () => 'Failing',
    RolloutRegression: (status) => (shows(status, 'errors') ? 'Failing' : 'Degraded'),
    // The database ends its own deadlocks.
    Deadlock: ({ concurrency }) =>
      concurrency?.every(({ kind }) => kind === 'DatabaseDeadlock') ? 'Degraded' : 'Failing',
    MemoryLeak: ofLeak,
    VolumeFilling: (status) =>
      status.evidence?.some(
        ({ classification, measures }) => classification === 'full' && !measures?.['reportOnly'],
      )
        ? 'Failing'
        : 'AtRisk',
    [PLATFORM]: ({ platform }) => platform?.impactLevel ?? 'Unknown',
    // A consumer that may be working, or was paused, only delays its messages.
    [BACKLOG]: (status) =>
      shows(status, BACKLOG_CLASSES.idle) && status.diagnosis?.restart?.check !== 'WorkerBusy'
        ? 'Failing'
        : 'Degraded',
    Alert: () => 'Unknown',
    LogText: () => 'Unknown',
    Race: () => 'AtRisk',
    AutoscaleApproval: () => 'None',
  }),
);

/** Returns the level of the worst problem of an Incident that has not ended. */
const triggeredLevelOf = (incident: Incident | Violation, nowMs: UnixMs): ImpactLevel => {
  const status: Partial<IncidentStatus> = incident.status ?? {};
  const { state, reason, problems = [], quorum, diagnosis } = status;
  if (state === 'Resolved') return 'None';
  const rate = (detector: string) =>
    RATING_BY_DETECTOR.get(detector)?.(status, nowMs) ?? 'Degraded';
  // `status.outage` is about one workload, and the cause may suffer less than its callers.
  if (problems.some((each) => each.state === 'Firing' && each.down)) return 'Outage';
  if (problems.length > 0)
    return worstLevel(
      problems
        .filter((each) => each.state !== 'Clear')
        .map((each) => (each.state === 'Firing' ? rate(each.detector) : 'Unknown')),
    );
  const own =
    quorum === undefined
      ? rate(detectorOf(incident))
      : GROUP_IMPACT[notServingIn(status) ?? quorum.verdict];
  if (reason === 'NoData' && diagnosis !== undefined) return 'Unknown';
  const symptoms = (diagnosis?.symptoms ?? []).filter(({ workload }) =>
    workload.startsWith(`${incident.metadata.namespace}/`),
  );
  return worstLevel([own, ...symptoms.map(({ detector }) => rate(detector))]);
};

/** The same with what the pods show, which is often ahead of the triggers. */
export const impactLevelOf = (incident: Incident | Violation, nowMs: UnixMs): ImpactLevel => {
  const { state, harm } = incident.status ?? {};
  if (state === 'Resolved' || harm?.recoveredAt !== undefined) return 'None';
  if (harm?.pods?.ready === 0) return 'Outage';
  if (harm?.remaining) return worstLevel(['Degraded', triggeredLevelOf(incident, nowMs)]);
  return harm?.contained ? 'AtRisk' : triggeredLevelOf(incident, nowMs);
};

/** Returns `status.impactLevels` with the present level. */
export const impactLevelsOf = (
  incident: Incident | Violation,
  nowMs: UnixMs,
): IncidentStatus['impactLevels'] => {
  const [before = [], level] = [incident.status?.impactLevels, impactLevelOf(incident, nowMs)];
  return before.at(-1)?.level === level
    ? before
    : [...before, { time: timeText(nowMs), level }].slice(-COURSE_LIMITS.levels);
};
