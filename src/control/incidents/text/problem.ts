// SPDX-License-Identifier: Apache-2.0
/** The first line about an Incident: its impact. */

import { isReplacement } from '../../../base/domain/actions/action-traits.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { actionIdOf, appliedAt, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { resizeIn } from '../../../kubernetes/objects/resizes.ts';
import type { EvidenceRow } from './diagnosis.ts';
import { type Exhaustion, exhaustionOf } from './exhaustion.ts';
import { detectorOf, type IncidentFacts, isCountedCrash, isLeak, placeOf } from './facts.ts';
import { availabilityText, type HarmText, periodOf, requestsText } from './harm.ts';
import { replicationTexts } from './replication.ts';
import { clockText, estimateText, type Reading } from './time.ts';
import { sentences, timesText } from './words.ts';

const MAX_AFFECTED = 4;

export const exhaustionIn = (facts: IncidentFacts): Exhaustion | null => {
  const [row] = facts.status.evidence ?? [];
  return row ? exhaustionOf(row, placeOf(facts)?.container ?? '') : null;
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
      isReplacement(actionIdOf(each)) &&
      ['Verifying', 'Succeeded'].includes(phaseOf(each)) &&
      [each.spec.target, ...(each.spec.together ?? [])].some(
        ({ uid }) => uid === placeOf(facts)?.pod.uid,
      ),
  );

/** After a resize, the kubelet must apply the new limit, and the trigger must be evaluated again. */
const OLD_LIMIT_MS = 120_000;

/** Lists the new limits of the Incident's pod that an estimate made at this time may not have known. */
export const freshLimits = (facts: IncidentFacts, atMs: UnixMs): readonly number[] =>
  facts.actions
    .filter(({ spec }) => spec.target.uid === placeOf(facts)?.pod.uid)
    .filter((each) => atMs - Date.parse(appliedAt(each) ?? '') < OLD_LIMIT_MS)
    .flatMap((each) => resizeIn(each)?.toBytes ?? []);

/** Returns whether an Incident has an estimate that has ended: with the Incident, or with the container that it was made for. */
export const isEstimateVoid = (facts: IncidentFacts): boolean => {
  const { status, actions } = facts;
  const running = exhaustionIn(facts);
  if (running === null) return false;
  const changes = [status.occurrences?.lastKilledAt, ...actions.map(appliedAt)];
  return (
    status.state === 'Resolved' ||
    UNCONFIRMED.includes(status.reason) ||
    (isLeak(facts) && isPodReplaced(facts)) ||
    freshLimits(facts, running.observedMs).some((bytes) => bytes > (running.limitBytes ?? bytes)) ||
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

/** @param named the services that the line has already */
const affectedText = (
  { status: { diagnosis, affectedWorkloads = 0 } }: IncidentFacts,
  named: readonly unknown[],
): string => {
  const chain = diagnosis?.chain ?? [];
  const names = chain.map(({ name }) => name).filter((name) => !named.includes(name));
  if (names.length === 0) return '';
  const count = names.length + Math.max(0, affectedWorkloads - chain.length);
  const more = count > MAX_AFFECTED ? ` and ${count - MAX_AFFECTED} more` : '';
  const verb = diagnosis?.doubt === undefined ? 'Also affected' : 'Possibly affected';
  return `${verb}: ${names.slice(0, MAX_AFFECTED).join(', ')}${more}`;
};

const recurrenceText = (facts: IncidentFacts): string => {
  const { count = 0, pods = 0 } = facts.status.occurrences ?? {};
  if (isLeak(facts)) return pods > 1 ? `it has shown in ${counted(pods, 'pod')}` : '';
  return count > 1 ? `it has occurred ${timesText(count)}` : '';
};

/** Without a measured harm: the first symptom, or what the diagnosis saw nearest to users. */
const symptomOf = (
  facts: IncidentFacts,
  shown: readonly EvidenceRow[],
  reading: Reading,
): HarmText | undefined => {
  const { diagnosis, evidence: [first] = [], concurrency, quorum } = facts.status;
  if (concurrency || quorum || isLeak(facts) || exhaustionIn(facts)) return undefined;
  const { isPast, period } = periodOf(facts, reading);
  const said = (workload: string, state: string, detail = '') => ({
    workload,
    text: `${workload} ${isPast ? 'was' : 'has been'} ${state} ${period}${detail && `: ${detail}`}.`,
  });
  const {
    workload = facts.spec.subject.workload.name,
    classification = '',
    summary = '',
    fact = summary,
    topic,
  } = first ?? {};
  if (detectorOf(facts) === 'CrashLoop' || classification === 'crashes')
    return {
      workload,
      text: `Pods of ${workload} ${isPast ? 'were' : 'have been'} crashing ${period}.`,
    };
  // Without a diagnosis, the cause is this symptom.
  const isSaid =
    !first ||
    !diagnosis ||
    shown.some((each) =>
      topic ? each.topic === topic && each.subject === workload : each.text === summary,
    );
  // The cause has the newest state of an outage.
  if (classification !== 'unavailable' && !isSaid)
    return said(workload, STATES[classification] ?? 'affected', fact);
  const caller =
    diagnosis?.doubt === undefined ? diagnosis?.chain.findLast((each) => each.suffers) : undefined;
  return caller && said(caller.name, 'affected', caller.suffers);
};

const STATES: Readonly<Record<string, string>> = { errors: 'failing', slow: 'slow' };

/** The worst comes first. A workload that is down needs no share of failed requests. */
const harmsOf = (
  facts: IncidentFacts,
  shown: readonly EvidenceRow[],
  reading: Reading,
): readonly HarmText[] => {
  const pods = isLeak(facts) ? undefined : availabilityText(facts, reading);
  const requests = requestsText(facts, reading);
  const all = pods?.isTotal
    ? [pods, requests?.workload === pods.workload ? undefined : requests]
    : [requests, pods ?? (requests ? undefined : symptomOf(facts, shown, reading))];
  return all.filter((each) => each !== undefined);
};

/** The worst harm, and when a volume will be full; empty if neither is known. @param said is not repeated */
export const mainImpactText = (
  facts: IncidentFacts,
  said: readonly EvidenceRow[],
  reading: Reading,
): string => {
  const running = exhaustionIn(facts);
  const forecast = sentences(running !== null && forecastText(facts, running, reading));
  return [harmsOf(facts, said, reading)[0]?.text, forecast].filter(Boolean).join(' ');
};

const alertsText = ({ status: { alerts = [] } }: IncidentFacts): string | false =>
  alerts.length > 0 && `alerts: ${[...new Set(alerts.map(({ name }) => name))].join(', ')}`;

/** What a detector or a class of evidence means for users, if no share of the requests is known. */
const HARMS: Readonly<Record<string, string>> = {
  Deadlock: 'the requests involved hang or fail',
  Livelock: 'work is repeated and does not finish',
  Race: 'requests succeed, but data may be wrong',
  StaleRead: 'requests succeed, but may return old data',
  SlowQuery: 'requests that use the database take longer',
  Backlog: 'messages wait in its queue',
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
    HARMS[classification] ?? HARMS[detectorOf(facts)] ?? 'no failed or slow requests were measured';
  return `${harm} (${status.state === 'Resolved' ? 'from' : 'since'} ${since})`;
};

/** Says what the problem has done so far, and what is expected next. @param said is not repeated */
export const impactText = (
  facts: IncidentFacts,
  said: readonly EvidenceRow[],
  reading: Reading,
): string => {
  const running = exhaustionIn(facts);
  const isSpared = isLeak(facts) && facts.status.occurrences?.oomKills === 0;
  const harms = harmsOf(facts, said, reading);
  // Otherwise the cause has the crashes, and the harm may be that of another workload.
  const isCounted =
    isLeak(facts) ||
    isCountedCrash(facts) ||
    harms.length === 0 ||
    !!facts.status.occurrences?.oomKills;
  const counts = sentences(
    isCounted && endingsText(facts, reading),
    running !== null && forecastText(facts, running, reading),
    isSpared && (facts.status.state === 'Resolved' ? 'no OOM kill' : 'no OOM kill so far'),
  );
  const { quorum, state, harm } = facts.status;
  return [
    sentences(state !== 'Resolved' && replicationTexts(quorum)?.impact),
    ...harms.map(({ text }) => text),
    sentences(
      harm?.remaining && `it is not over: ${harm.remaining.message}`,
      counts || (harms.length === 0 && unmeasuredText(facts, reading)),
      recurrenceText(facts),
      alertsText(facts),
      affectedText(facts, [
        facts.status.diagnosis?.cause?.name,
        ...harms.map((each) => each.workload),
      ]),
    ),
  ]
    .filter(Boolean)
    .join(' ');
};
