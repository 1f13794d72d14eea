// SPDX-License-Identifier: Apache-2.0
/** The first two lines about an Incident: its cause and its impact. */

import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import { counted } from '../../../base/domain/format.ts';
import { isBatch } from '../../../base/domain/workloads/batch.ts';
import { actionIdOf, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { isApplied } from './action.ts';
import { faultText, placeText, shownCause, withoutSubject } from './diagnosis.ts';
import { type Exhaustion, exhaustionOf } from './exhaustion.ts';
import {
  causingOutage,
  detectorOf,
  type IncidentFacts,
  isCountedCrash,
  isLeak,
  isOwnFault,
  placeOf,
  withoutOwnName,
} from './facts.ts';
import { replicationTexts } from './replication.ts';
import { clockText, estimateText, type Reading } from './time.ts';
import { covers, sentence, sentences, timesText } from './words.ts';

/** An older observation is shown with its time. */
const CURRENT_MS = 10 * 60_000;
const NEW_MS = 10_000;
const MAX_AFFECTED = 4;

/** An earlier release overwrote the evidence of a leak when it ended, but its actions kept theirs. */
const exhaustionIn = (facts: IncidentFacts): Exhaustion | null => {
  const { status, actions } = facts;
  const observations = [
    ...(status.evidence ?? []).slice(0, 1),
    ...(isLeak(facts) ? actions.map(({ spec }) => spec.cause).toReversed() : []),
  ];
  const container = placeOf(facts)?.container ?? '';
  return observations.map((each) => exhaustionOf(each, container)).find(Boolean) ?? null;
};

const dated = (clause: string, atMs: number, facts: IncidentFacts, reading: Reading) =>
  facts.status.state === 'Resolved' || isEstimateVoid(facts) || reading.nowMs - atMs > CURRENT_MS
    ? `${clause} (as of ${clockText(atMs, reading)})`
    : clause;

const diagnosedCause = (diagnosis: IncidentDiagnosis, facts: IncidentFacts): string => {
  const [cause, { doubt, evidence }] = [shownCause(diagnosis), diagnosis];
  if (cause === undefined || (cause.percent === 0 && doubt !== undefined))
    return sentence(`not known: ${doubt}`);
  const isKilled = (facts.status.occurrences?.oomKills ?? 0) > 0;
  const fact = isCountedCrash(facts)
    ? `container ${placeOf(facts)?.container} keeps terminating${isKilled ? ': OOMKilled' : ''}`
    : withoutSubject(cause.name, evidence[0]?.text ?? '');
  const suspect = [faultText(cause), fact].filter(Boolean).join(': ');
  return doubt === undefined
    ? `${placeText(diagnosis, fact) ?? suspect}.`
    : `The first suspect is ${suspect}. Not confirmed, because ${doubt}.`;
};

/** Says what is wrong, and where. */
export const causeText = (facts: IncidentFacts, reading: Reading): string => {
  const { spec, status } = facts;
  const { diagnosis, concurrency: [finding] = [], cause, quorum, message } = status;
  const running = exhaustionIn(facts);
  if (running !== null) return sentence(dated(running.text, running.observedMs, facts, reading));
  const outage = causingOutage(status);
  // What Kubernetes reports is a fact, and needs no probability.
  if (outage !== undefined && !isCountedCrash(facts))
    return isOwnFault(facts) ? sentence(outage.message) : `${outage.workload}: ${outage.message}.`;
  if (diagnosis !== undefined && quorum === undefined) {
    const text = diagnosedCause(diagnosis, facts);
    const words = isCountedCrash(facts) ? '' : (status.outage?.message ?? '');
    return covers(text, words) ? text : `${text} ${sentence(words)}`;
  }
  if ('invariantRef' in spec && status.state !== 'Resolved' && message) return sentence(message);
  return sentence(finding?.summary ?? cause?.summary ?? 'not known yet');
};

const endingsText = ({ status }: IncidentFacts, reading: Reading): string => {
  const { oomKills = 0, crashes = 0, lastKilledAt } = status.occurrences ?? {};
  const endings = [
    oomKills > 0 && `OOM-killed ${timesText(oomKills)}`,
    crashes > 0 && `crashed ${timesText(crashes)}`,
  ].filter(Boolean);
  if (endings.length === 0) return '';
  const killedAt = lastKilledAt && clockText(Date.parse(lastKilledAt), reading);
  if (oomKills === 1 && crashes === 0 && killedAt) return `OOM-killed once, at ${killedAt}`;
  const since = `${endings.join(' and ')} since ${clockText(Date.parse(status.openedAt), reading)}`;
  return killedAt ? `${since}, last killed at ${killedAt}` : since;
};

/** With these reasons the evidence is the last that was seen, and nothing confirms it now. */
const UNCONFIRMED: readonly (string | undefined)[] = ['RecoveryUnconfirmed', 'NoData'];

/** A pod sends samples until its replacement is Ready, so they can be newer than the action. */
const isPodReplaced = (facts: IncidentFacts): boolean =>
  facts.actions.some(
    (each) =>
      actionIdOf(each) === 'restart' &&
      ['Verifying', 'Succeeded'].includes(phaseOf(each)) &&
      [each.spec.target, ...(each.spec.together ?? [])].some(
        ({ uid }) => uid === placeOf(facts)?.pod.uid,
      ),
  );

/** Returns whether an Incident has an estimate that has ended: with the Incident, or with the container that it was made for. */
export const isEstimateVoid = (facts: IncidentFacts): boolean => {
  const { status, actions } = facts;
  const running = exhaustionIn(facts);
  if (running === null) return false;
  const changes = [
    status.occurrences?.lastKilledAt,
    ...actions.filter(isApplied).map((each) => each.status?.actedAt),
  ];
  return (
    status.state === 'Resolved' ||
    UNCONFIRMED.includes(status.reason) ||
    (isLeak(facts) && isPodReplaced(facts)) ||
    changes.some((time) => Date.parse(time ?? '') >= running.observedMs)
  );
};

const forecastText = (facts: IncidentFacts, running: Exhaustion, reading: Reading): string => {
  const { end, endMs } = running;
  if (isEstimateVoid(facts) || !Number.isFinite(endMs)) return '';
  const subject = isLeak(facts) ? `pod ${placeOf(facts)?.pod.name}` : 'the volume';
  return endMs > reading.nowMs
    ? `${subject} is expected to ${end} ${estimateText(endMs, reading)}`
    : `${subject} was expected to ${end} by ${clockText(endMs, reading)}`;
};

/** @param named the service that the line has already */
const affectedText = ({ status: { diagnosis } }: IncidentFacts, named?: string): string => {
  const names = (diagnosis?.chain ?? []).map(({ name }) => name).filter((name) => name !== named);
  if (names.length === 0) return '';
  const more = names.length > MAX_AFFECTED ? ` and ${names.length - MAX_AFFECTED} more` : '';
  const verb = diagnosis?.doubt === undefined ? 'Also affected' : 'Possibly affected';
  return `${verb}: ${names.slice(0, MAX_AFFECTED).join(', ')}${more}`;
};

const recurrenceText = (facts: IncidentFacts): string => {
  const { count = 0, pods = 0 } = facts.status.occurrences ?? {};
  if (isLeak(facts)) return pods > 1 ? `it has shown in ${counted(pods, 'pod')}` : '';
  return count > 1 ? `it has occurred ${timesText(count)}` : '';
};

/** The worst harm to requests. Without a trigger for that, what the diagnosis saw nearest to users, or the first symptom. */
const harmOf = (facts: IncidentFacts, cause: string, reading: Reading) => {
  const { diagnosis, evidence: [first] = [], concurrency, quorum } = facts.status;
  if (diagnosis?.impact !== undefined) {
    const { workload, text, observedAt } = diagnosis.impact;
    return {
      workload,
      text: `worst in ${workload}, at ${clockText(Date.parse(observedAt), reading)}: ${text}`,
    };
  }
  if (concurrency || quorum || isLeak(facts) || exhaustionIn(facts)) return undefined;
  const isCounted = detectorOf(facts) === 'CrashLoop' && endingsText(facts, reading) !== '';
  const own = withoutOwnName(facts, first?.summary ?? '');
  // The cause has the newest state of an outage.
  if (first && first.classification !== 'unavailable' && !isCounted && !covers(cause, own))
    return {
      workload: first.workload,
      text: dated(own, Date.parse(first.observedAt), facts, reading),
    };
  const caller =
    diagnosis?.doubt === undefined ? diagnosis?.chain.findLast((each) => each.suffers) : undefined;
  return (
    caller && {
      workload: caller.name,
      text: `seen in ${caller.name}: ${caller.suffers.split('; ')[0]}`,
    }
  );
};

/** With this reason a recovery is being confirmed, unless the Incident is so new that its first step is being chosen. */
const isRecovering = (
  { reason, occurrences, openedAt }: IncidentFacts['status'],
  { nowMs }: Reading,
): boolean =>
  reason === 'Detected' && nowMs - Date.parse(occurrences?.lastOccurredAt ?? openedAt) >= NEW_MS;

const outageText = ({ spec, status }: IncidentFacts, reading: Reading): string => {
  const outage = causingOutage(status);
  if (outage === undefined) return '';
  const { workload, ready, desired, service } = outage;
  const since = clockText(Date.parse(status.diagnosis?.since ?? status.openedAt), reading);
  if (isBatch(spec.subject.workload))
    return `the work of ${spec.subject.workload.kind} ${workload} ${status.state === 'Resolved' ? 'was delayed (from' : 'is not done (since'} ${since})`;
  const isPast = status.state === 'Resolved' || isRecovering(status, reading);
  const state =
    service === undefined
      ? `${ready} of ${desired} replicas of ${workload} ${isPast ? 'were' : 'are'} Ready`
      : `requests ${outage.reason === 'RouteBackend' ? 'on a route ' : ''}to Service ${service} ${isPast ? 'did' : 'do'} not reach ${workload}`;
  return `${state} (${isPast ? 'from' : 'since'} ${since})`;
};

/** What a detector or a class of evidence means for users, if no share of the requests is known. */
const HARMS: Readonly<Record<string, string>> = {
  Deadlock: 'the requests involved hang or fail',
  Livelock: 'work is repeated and does not finish',
  Race: 'requests succeed, but data may be wrong',
  StaleRead: 'requests succeed, but may return old data',
  SlowQuery: 'requests that use the database take longer',
  errors: 'more requests fail than usual',
  unanswered: 'requests get no response',
  slow: 'requests take longer than usual',
};

const unmeasuredText = (facts: IncidentFacts, reading: Reading): string => {
  const { spec, status } = facts;
  if ('holdRef' in spec) return 'Homeostat does not scale the workload without approved settings';
  if (status.quorum?.about.length) return `members involved: ${status.quorum.about.join(', ')}`;
  const since = clockText(Date.parse(status.diagnosis?.since ?? status.openedAt), reading);
  if ('invariantRef' in spec)
    return `the rule ${spec.invariantRef.name} was first violated at ${since}`;
  const { classification = '' } = status.evidence?.[0] ?? {};
  const harm =
    HARMS[classification] ??
    HARMS[detectorOf(facts)] ??
    'no trigger has measured failed or slow requests';
  return `${harm} (${status.state === 'Resolved' ? 'from' : 'since'} ${since})`;
};

/** Says what the problem has done so far, and what is expected next. @param cause the line before, which is not repeated */
export const impactText = (facts: IncidentFacts, cause: string, reading: Reading): string => {
  const running = exhaustionIn(facts);
  const isSpared = isLeak(facts) && facts.status.occurrences?.oomKills === 0;
  const harm = harmOf(facts, cause, reading);
  const measured = sentences(
    harm?.text,
    !isLeak(facts) && outageText(facts, reading),
    endingsText(facts, reading),
    isSpared && (facts.status.state === 'Resolved' ? 'no OOM kill' : 'no OOM kill so far'),
    running !== null && forecastText(facts, running, reading),
  );
  const { quorum, state } = facts.status;
  return sentences(
    state !== 'Resolved' && replicationTexts(quorum)?.impact,
    measured || unmeasuredText(facts, reading),
    recurrenceText(facts),
    affectedText(facts, harm?.workload),
  );
};
