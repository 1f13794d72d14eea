// SPDX-License-Identifier: Apache-2.0
/**
 * Infers the state of a workload, for `status` and the console. Each source claims a state, and the worst claim counts.
 * Healthy needs evidence: telemetry arrives, a trigger evaluates it, and no source claims anything else.
 */

import type { HealingAction } from '../../api/healing-action.ts';
import type { ReplicaHold } from '../../api/replica-hold.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import { isAtLeast } from '../../base/domain/diagnosis/impact-level.ts';
import { EXHAUSTION } from '../../base/domain/evidence/exhaustion.ts';
import { isTotal, UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { TriggerFinding, WatchedCoverage } from '../../base/domain/telemetry/coverage.ts';
import { impactLevelOf } from '../../control/incidents/impact-level.ts';
import { shownDoubt } from '../../control/incidents/text/diagnosis.ts';
import { detectorOf, factsOf, isOnlyNearLimit } from '../../control/incidents/text/facts.ts';
import { freshLimits, isEstimateVoid } from '../../control/incidents/text/problem.ts';
import { inWords } from '../../control/incidents/text/words.ts';
import { type StateName, WORKLOAD_STATES, type WorkloadState } from '../model/workload-state.ts';
import type { Involvement } from './involvement.ts';
import type { AnyIncident } from './objects.ts';

/** What is known of one workload. */
export interface StateFacts {
  /** `null`: the operator cannot be queried, or sees no pod of it. */
  readonly coverage: WatchedCoverage | null;
  readonly involvements: readonly Involvement[];
  /** The Incidents whose fix has had time to work, and whose problem in this workload still fires. */
  readonly unfixed: readonly AnyIncident[];
  /** The invariants, temporal or not, that do not hold for it. */
  readonly invariants: readonly { readonly name: string; readonly verdict: string }[];
  /** At least those of its Incidents. */
  readonly actions: readonly HealingAction[];
  readonly holds: readonly ReplicaHold[];
  /** All objects could be read and an operator keeps them current, so the absence of one means something. */
  readonly isCertain: boolean;
  readonly nowMs: UnixMs;
}

const ORDER = Object.keys(WORKLOAD_STATES);

/** Sorts the worse state first. */
export const worstStateFirst = (a: StateName, b: StateName): number =>
  ORDER.indexOf(a) - ORDER.indexOf(b);

const worstOf = (...states: readonly StateName[]): StateName =>
  states.toSorted(worstStateFirst)[0] ?? 'Unknown';

/** By the cause of an Incident, else by detector. Whatever is not listed makes a workload Degraded. */
const SEVERITY: ReadonlyMap<string | undefined, StateName> = new Map([
  ['ErrorRate', 'Failing'],
  ['CrashLoop', 'Failing'],
  ['Deadlock', 'Failing'],
  ['DatabaseDeadlock', 'Degraded'],
  ['NoMajority', 'Failing'],
  ['Stalled', 'Failing'],
  ['NoPrimary', 'Failing'],
  ['WritesRefused', 'Failing'],
  ['TwoPrimaries', 'Failing'],
  ['CannotFailOver', 'AtRisk'],
  ['ObserverPartition', 'Unknown'],
  ['ObserverSuspect', 'Unknown'],
  ['MinorityView', 'Unknown'],
  ['MemoryLeak', 'AtRisk'],
  ['VolumeFilling', 'AtRisk'],
  ['Race', 'AtRisk'],
]);

const claim = (
  state: StateName,
  reason: string,
  worsens: WorkloadState['worsens'] = null,
): WorkloadState => ({ state, reason, worsens });

/** The outage of an Incident, while it is the cause. */
const outageOf = (incident: AnyIncident) => {
  const { outage, diagnosis } = incident.status ?? {};
  const isCause =
    detectorOf(incident) === UNAVAILABLE ||
    ['Unavailable', 'Memory'].includes(diagnosis?.cause?.kind ?? '');
  return isCause ? outage : undefined;
};

const severityOf = (incident: AnyIncident): StateName => {
  const { quorum, concurrency, diagnosis } = incident.status ?? {};
  const outage = outageOf(incident);
  if (outage !== undefined && isTotal(outage) && diagnosis?.doubt === undefined) return 'Failing';
  return (
    SEVERITY.get(quorum?.verdict ?? concurrency?.[0]?.kind) ??
    SEVERITY.get(detectorOf(incident)) ??
    'Degraded'
  );
};

const exhaustion = (detector: string, inMs: number | undefined): WorkloadState['worsens'] => {
  const what = EXHAUSTION.get(detector)?.what;
  return what !== undefined && inMs !== undefined && inMs >= 0 && Number.isFinite(inMs)
    ? { what, inSeconds: Math.floor(inMs / 1_000) }
    : null;
};

/** The prediction that an Incident has stored. */
const storedExhaustion = (
  incident: AnyIncident,
  { actions, nowMs }: StateFacts,
): WorkloadState['worsens'] => {
  const [evidence] = incident.status?.evidence ?? [];
  const detector = detectorOf(incident);
  const inMs = Number(evidence?.measures[EXHAUSTION.get(detector)?.measure ?? '']);
  const stored = exhaustion(detector, Date.parse(evidence?.observedAt ?? '') + inMs - nowMs);
  return stored === null || isEstimateVoid(factsOf(incident, actions)) ? null : stored;
};

/** A trigger's prediction below this share of the Incident's is news, such as a faster leak in another pod. */
const MUCH_SOONER = 0.75;

/**
 * An Incident and its trigger predict the same event from different evaluations, so the Incident's figure is shown.
 * Just after a resize there is none, because the trigger's may still assume the old limit.
 */
const sharedExhaustion = (
  incident: AnyIncident,
  live: WorkloadState['worsens'],
  facts: StateFacts,
): WorkloadState['worsens'] => {
  if (live === null) return null;
  const stored = storedExhaustion(incident, facts);
  if (stored !== null) return live.inSeconds < MUCH_SOONER * stored.inSeconds ? live : stored;
  return freshLimits(factsOf(incident, facts.actions), facts.nowMs).length > 0 ? null : live;
};

const NEAR_THE_LIMIT = 'Memory near the limit';

const problemName = (incident: AnyIncident): string =>
  isOnlyNearLimit(incident)
    ? NEAR_THE_LIMIT
    : inWords(incident.status?.quorum?.verdict ?? detectorOf(incident));

const reasonOf = ({ incident, role, isSubject }: Involvement): string => {
  const { spec, status } = incident;
  const { cause } = status?.diagnosis ?? {};
  const subject = spec.subject.workload.name;
  if ('invariantRef' in spec) return `Invariant ${spec.invariantRef.name} is violated`;
  if (role === 'affected')
    return cause !== undefined && shownDoubt(status?.diagnosis) === undefined
      ? `Affected by ${cause.name}`
      : 'Affected, root cause not confirmed';
  const outage = outageOf(incident);
  if (outage !== undefined && isBatch(spec.subject.workload)) return inWords(outage.reason);
  if (outage?.reason === 'RouteBackend' || outage?.reason === 'ResponsesStopped' || outage?.shift)
    return outage.message;
  if (outage?.service !== undefined) return `Service ${outage.service} does not lead to its pods`;
  if (outage !== undefined)
    return `${outage.ready} of ${outage.desired} replicas Ready: ${outage.reason}`;
  if (isSubject) return problemName(incident);
  return `${role === 'suspect' ? 'Suspect in' : 'Root cause of'} the failure of ${subject}`;
};

const findingsOf = ({ coverage }: StateFacts): readonly TriggerFinding[] =>
  coverage?.triggers.findings ?? [];

const stateOfFinding = ({ detector, isFiring }: TriggerFinding): StateName =>
  isFiring ? (SEVERITY.get(detector) ?? 'Degraded') : 'AtRisk';

const isRecovering = ({ incident }: Involvement, { unfixed }: StateFacts): boolean =>
  incident.status?.state === 'Mitigating' && !unfixed.includes(incident);

const ofIncident = (involvement: Involvement, facts: StateFacts): WorkloadState => {
  const { incident, role, isSubject } = involvement;
  const reason = reasonOf(involvement);
  if (isRecovering(involvement, facts))
    return claim('Recovering', `${reason}: an action is in progress`);
  if (incident.status?.reason === 'NoData')
    return claim('Unknown', `${reason}: no data shows whether it is over`);
  const severity = severityOf(incident);
  if (isSubject) {
    const hasNewer = findingsOf(facts).some(({ detector }) => detector === detectorOf(incident));
    return claim(severity, reason, hasNewer ? null : storedExhaustion(incident, facts));
  }
  const byRole = { rootCause: severity, suspect: 'AtRisk', affected: 'Degraded' } as const;
  // Its own triggers say how bad it is, and the diagnosis says why.
  return claim(worstOf(byRole[role], ...findingsOf(facts).map(stateOfFinding)), reason);
};

/** A trigger fires before its Incident opens, and goes on while an action on it is verified. */
const ofTriggers = (facts: StateFacts): readonly WorkloadState[] => {
  const { involvements } = facts;
  const isMitigated = involvements.some((each) => isRecovering(each, facts));
  return findingsOf(facts).map((finding) => {
    const { detector, exhaustedInMs } = finding;
    const reported = involvements.find(
      ({ incident, isSubject }) => isSubject && detectorOf(incident) === detector,
    );
    const state = isMitigated || reported ? 'AtRisk' : stateOfFinding(finding);
    const isNear = reported && isOnlyNearLimit(reported.incident);
    const reason = isNear ? NEAR_THE_LIMIT : inWords(detector);
    const live = exhaustion(detector, exhaustedInMs);
    return claim(state, reason, reported ? sharedExhaustion(reported.incident, live, facts) : live);
  });
};

const ofInvariant = ({ name, verdict }: StateFacts['invariants'][number]): WorkloadState =>
  verdict === 'False'
    ? claim('Degraded', `Invariant ${name} is violated`)
    : claim('Unknown', `Invariant ${name} cannot be evaluated`);

const ofForecast = ({ status }: ReplicaHold): readonly WorkloadState[] => {
  const { asked, demand } = status ?? {};
  if (asked?.max === undefined || demand === undefined) return [];
  const tooMany = `demand needs more than the maximum of ${asked.max} replicas`;
  if (asked.present > asked.max) return [claim('Degraded', `The current ${tooMany}`)];
  const worsens = { what: 'overloaded', inSeconds: Math.round(demand.horizonSeconds) };
  return asked.expected > asked.max ? [claim('AtRisk', `The forecast ${tooMany}`, worsens)] : [];
};

/** Returns whether any kind of telemetry arrives. */
export const hasTelemetry = ({ signals }: WatchedCoverage): boolean =>
  Object.values(signals).some(({ state }) => state === 'Present');

/** A database, cache or broker need send nothing itself. Telemetry that has stopped is still a gap. */
export const isSeenByClients = ({ isBackend, signals }: WatchedCoverage): boolean =>
  isBackend === true && Object.values(signals).every(({ newestMs }) => newestMs === null);

/** Memory that is evaluated although the workload has never sent any can only come from metrics-server. */
const hasOnlyMetricsServer = ({ lacksRss, signals }: WatchedCoverage): boolean =>
  lacksRss === true && signals.resources.newestMs === null;

const silenceText = (coverage: WatchedCoverage): string => {
  if (Object.values(coverage.signals).some(({ state }) => state === 'Stale'))
    return 'Telemetry has stopped';
  return hasOnlyMetricsServer(coverage)
    ? 'Memory comes from metrics-server; to see errors and latency, send traces or connect Prometheus'
    : 'No telemetry';
};

const ofCoverage = ({ coverage, isCertain }: StateFacts): WorkloadState => {
  if (coverage === null) return claim('Unknown', 'The operator reports nothing about it');
  const { triggers } = coverage;
  if (isSeenByClients(coverage)) return claim('Unknown', 'Observed only through its clients');
  if (!hasTelemetry(coverage)) return claim('Unknown', silenceText(coverage));
  if (triggers === undefined || !isCertain)
    return claim('Unknown', "Homeostat's objects are unreadable or out of date");
  const { total, evaluated } = triggers;
  if (total === 0) return claim('Unknown', 'No trigger watches it');
  if (evaluated === 0) return claim('Unknown', 'Not enough data');
  return claim(
    'Healthy',
    evaluated < total ? `${evaluated} of ${total} triggers have data` : 'No trigger fires',
  );
};

/** A bad release may be slow or failing, and its Incident says which. */
const isFailingRelease = ({ incident, isSubject }: Involvement, { nowMs }: StateFacts): boolean =>
  isSubject &&
  detectorOf(incident) === 'RolloutRegression' &&
  isAtLeast(impactLevelOf(incident, nowMs), 'Failing');

/** Returns the worst state that any source claims, with the nearest prediction of any. */
export const stateOf = (facts: StateFacts): WorkloadState => {
  const observed = ofCoverage(facts);
  const claims = [
    ...facts.involvements.map((each) => ofIncident(each, facts)),
    ...ofTriggers(facts),
    ...facts.invariants.map(ofInvariant),
    ...facts.holds.flatMap(ofForecast),
    observed,
  ];
  const [worst = observed] = claims.toSorted((a, b) => worstStateFirst(a.state, b.state));
  const [worsens = null] = claims
    .flatMap((each) => each.worsens ?? [])
    .sort((a, b) => a.inSeconds - b.inSeconds);
  const failsRequests =
    worst.state === 'Degraded' && facts.involvements.some((each) => isFailingRelease(each, facts));
  return { ...worst, worsens, ...(failsRequests && { failsRequests }) };
};
