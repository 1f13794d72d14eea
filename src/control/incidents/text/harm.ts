// SPDX-License-Identifier: Apache-2.0
/** The first sentences about an Incident: what users suffer, and since when. */

import { certainOutcome } from '../../../api/incident-outcome.ts';
import type { IncidentProblem } from '../../../api/incident-problems.ts';
import { isBatch } from '../../../base/domain/cluster/workloads/batch.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { endOfHarm, endOfProblem } from '../harm-end.ts';
import { causingOutage, type IncidentFacts } from './facts.ts';
import { clockText, lengthText, periodText, type Reading } from './time.ts';

/** A slow request counts as at most half a failed one. */
const SLOW_SEVERITY = 500;

const FAILURE_DETECTORS = ['ErrorRate', 'Unavailable', 'CrashLoop'];
const REQUEST_DETECTORS = ['ErrorRate', 'Latency', 'SlowQuery', 'Backlog'];

/** A later diagnosis may rest on a later symptom. The harm began with the failure that opened the Incident, or when the last pod went down. */
export const harmOnsetOf = ({ spec, status }: IncidentFacts): UnixMs => {
  const isFirst = (status.occurrences?.count ?? 1) === 1;
  const first =
    isFirst && 'since' in spec && FAILURE_DETECTORS.includes(spec.detector)
      ? spec.since
      : undefined;
  return Math.min(
    Date.parse(status.diagnosis?.since ?? status.openedAt),
    Date.parse(first ?? '') || Infinity,
    (isFirst && Date.parse(status.harm?.pods?.downSince ?? '')) || Infinity,
  );
};

/** Returns when the last of some problems ended; `undefined` while one fires, or none is clear. */
const endOf = (problems: readonly IncidentProblem[]): string | undefined =>
  problems.some(({ state }) => state === 'Firing')
    ? undefined
    : problems
        .filter(({ state }) => state === 'Clear')
        .map(endOfProblem)
        .sort()
        .at(-1);

/** Says how long a harm has lasted. An Incident that was closed without a recovery does not know its end. */
export const periodOf = (
  facts: IncidentFacts,
  reading: Reading,
  fromMs = harmOnsetOf(facts),
  until?: string,
) => {
  const { state, closedAt, problems = [] } = facts.status;
  const isOutOfSight = ['NoLongerObserved', 'Merged'].includes(certainOutcome(facts.status) ?? '');
  const isClosed = state === 'Resolved';
  // The verification of an action keeps an Incident open long after the recovery.
  const closedEnd = isClosed && !isOutOfSight ? (endOf(problems) ?? closedAt) : undefined;
  const end = until ?? endOfHarm(facts.status) ?? closedEnd;
  if (isClosed && end === undefined)
    return { isPast: true, period: `from ${clockText(fromMs, reading)}` };
  return {
    isPast: end !== undefined,
    period: periodText(fromMs, end === undefined ? undefined : Date.parse(end), reading),
  };
};

/** Returns when the problems of a detector in a workload ceased, if they have. */
const clearedAt = ({ status }: IncidentFacts, workload: string, detector: string) =>
  endOf(
    (status.problems ?? []).filter(
      (each) => each.workload === workload && each.detector === detector,
    ),
  );

/** A sentence, and the workload that it is about. */
export interface HarmText {
  readonly workload: string | undefined;
  readonly text: string;
  /** No request reaches the workload now. */
  readonly isTotal?: boolean;
}

/** Requests do not get to the pods, which may be healthy. */
export const isUnreachable = (outage: IncidentFacts['status']['outage']): boolean =>
  !outage?.shift && (outage?.service !== undefined || outage?.reason === 'ResponsesStopped');

const ofShift = (facts: IncidentFacts, reading: Reading): HarmText | undefined => {
  const { workload = '', shift } = facts.status.outage ?? {};
  if (shift === undefined) return undefined;
  const endedAt = clearedAt(facts, workload, 'Unavailable');
  const { isPast, period } = periodOf(facts, reading, undefined, endedAt);
  return {
    workload,
    text: `${workload} ${isPast ? 'gave' : 'has given'} fewer good responses ${period}: ${shift.percent} % instead of ${shift.formerPercent} %.`,
  };
};

const ofService = (facts: IncidentFacts, reading: Reading): HarmText | undefined => {
  const { outage, diagnosis } = facts.status;
  if (outage === undefined || !isUnreachable(outage)) return undefined;
  const { workload, service, reason } = outage;
  const { isPast, period } = periodOf(
    facts,
    reading,
    undefined,
    clearedAt(facts, workload, 'Unavailable'),
  );
  const verbs =
    diagnosis?.doubt === undefined ? ['has been', 'was'] : ['may have been', 'may have been'];
  const way =
    reason === 'RouteBackend' || reason === 'ResponsesStopped'
      ? `on ${service ? 'one' : 'most'} of its routes`
      : `through ${service === workload ? 'its Service' : `Service ${service}`}`;
  return {
    workload,
    isTotal: !isPast,
    text: `${workload} ${verbs[Number(isPast)]} unreachable ${way} ${period}.`,
  };
};

const ofRuns = (facts: IncidentFacts, reading: Reading): HarmText | undefined => {
  const { kind, name: workload } = facts.spec.subject.workload;
  if (causingOutage(facts.status) === undefined) return undefined;
  const { isPast, period } = periodOf(facts, reading);
  const victim = facts.status.problems?.find(({ down, state }) => down && state === 'Firing');
  if (victim && !isPast)
    return {
      workload: victim.workload,
      isTotal: true,
      text: `${victim.workload} has given no good responses on one of its routes ${period}.`,
    };
  return {
    workload,
    text: `The work of ${kind} ${workload} ${isPast ? 'was' : 'has been'} delayed ${period}.`,
  };
};

const ofDownTime = (facts: IncidentFacts, reading: Reading): HarmText | undefined => {
  const { harm, outage } = facts.status;
  const pods = harm?.pods ?? outage;
  const { downSince, downUntil, earlierDownSeconds = 0 } = harm?.pods ?? {};
  if (!pods?.desired || (pods.ready > 0 && downSince === undefined)) return undefined;
  const { workload, desired } = pods;
  const { isPast, period } = periodOf(
    facts,
    reading,
    Date.parse(downSince ?? '') || undefined,
    downUntil,
  );
  if (downUntil && pods.ready < desired && !periodOf(facts, reading).isPast) return undefined;
  const earlier =
    earlierDownSeconds > 0
      ? ` Before that, it was down for ${lengthText(1_000 * earlierDownSeconds)}.`
      : '';
  return isPast
    ? { workload, text: `${workload} was down ${period}.${earlier}` }
    : {
        workload,
        isTotal: true,
        text: `${workload} is down: 0 of ${desired} pods are Ready, ${period}.${earlier}`,
      };
};

const ofShortage = (facts: IncidentFacts, reading: Reading): HarmText | undefined => {
  const { harm, outage, diagnosis } = facts.status;
  const { workload, ready = 0, desired = 0 } = harm?.pods ?? outage ?? {};
  const { isPast, period } = periodOf(facts, reading);
  const isBlocked = outage !== undefined && outage.ready >= outage.desired;
  if (isPast)
    return outage && !isBlocked
      ? { workload, text: `${workload} lacked Ready pods ${period}.` }
      : undefined;
  const count = `${ready} of ${desired} pods are Ready`;
  if (ready < desired && diagnosis?.impact) return { workload, text: `In ${workload}, ${count}.` };
  if (ready < desired) return { workload, text: `${workload} is degraded: ${count}, ${period}.` };
  if (diagnosis?.impact !== undefined || desired === 0) return undefined;
  if (harm?.contained || isBlocked)
    return {
      workload,
      text: `${workload} still serves (${count}), but its new pods have been failing ${period}.`,
    };
  return outage && { workload, text: `${workload} has been unstable ${period}; ${count} now.` };
};

/** Says what Kubernetes shows of the harm. */
export const availabilityText = (facts: IncidentFacts, reading: Reading): HarmText | undefined =>
  isBatch(facts.spec.subject.workload)
    ? ofRuns(facts, reading)
    : (ofShift(facts, reading) ??
      ofService(facts, reading) ??
      ofDownTime(facts, reading) ??
      ofShortage(facts, reading));

/** Says what has happened to the requests nearest to users. */
export const requestsText = (facts: IncidentFacts, reading: Reading): HarmText | undefined => {
  const { impact, symptoms = [] } = facts.status.diagnosis ?? {};
  if (impact === undefined) return undefined;
  const { workload, text, brief: worst = text, past = worst, severity, observedAt } = impact;
  const isFailing =
    severity > SLOW_SEVERITY ||
    symptoms.some(
      (each) =>
        each.workload === `${facts.metadata.namespace}/${workload}` &&
        each.detector === 'ErrorRate',
    );
  const ofQueue = symptoms.length > 0 && symptoms.every(({ detector }) => detector === 'Backlog');
  const delayed = ofQueue ? 'behind' : 'slow';
  const state = isFailing ? 'failing' : delayed;
  const own = (facts.status.problems ?? []).filter(
    (each) => each.workload === workload && REQUEST_DETECTORS.includes(each.detector),
  );
  const isKnown = own.every((each) => each.state !== 'Unknown');
  const { isPast, period } = periodOf(facts, reading, undefined, isKnown ? endOf(own) : undefined);
  // Nothing says how long it has lasted: the Incidents of leaks and quorum groups do not follow their victims.
  if (own.length === 0 || (!isPast && own.every((each) => each.state !== 'Firing')))
    return {
      workload,
      text: `${workload} was ${state} at ${clockText(Date.parse(observedAt), reading)}: ${worst}.`,
    };
  return {
    workload,
    text: `${workload} ${isPast ? 'was' : 'has been'} ${state} ${period}; at worst, ${isPast ? past : worst}.`,
  };
};
