// SPDX-License-Identifier: Apache-2.0
/** The line "Cause" of an Incident, whole or brief. */
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import {
  calibratedPercent,
  type EvidenceRow,
  factAbout,
  isLeftOver,
  placeText,
} from './diagnosis.ts';
import { causingOutage, type IncidentFacts, isCountedCrash, isOwnFault, placeOf } from './facts.ts';
import { periodOf } from './harm.ts';
import { exhaustionIn, isEstimateVoid } from './problem.ts';
import { releaseName } from './release.ts';
import { clockText, type Reading, withClockTimes } from './time.ts';
import { sentence } from './words.ts';

/** An older observation is shown with its time. */
const CURRENT_MS = 10 * 60_000;

export interface CauseLine {
  readonly text: string;
  /** The evidence that it has, which no other line repeats. */
  readonly shown: readonly EvidenceRow[];
  /** It has what Kubernetes says about the outage. */
  readonly hasOutage?: boolean;
  /** A sentence that may follow it. */
  readonly confidence?: string;
}

type Cause = NonNullable<IncidentDiagnosis['cause']>;

const dated = (clause: string, atMs: number, facts: IncidentFacts, reading: Reading) =>
  facts.status.state === 'Resolved' || isEstimateVoid(facts) || reading.nowMs - atMs > CURRENT_MS
    ? `${clause} (as of ${clockText(atMs, reading)})`
    : clause;

/** The title has the kind of fault, so this names only where it is. */
const suspectName = ({ name, kind, errorClass }: Cause, facts: IncidentFacts): string => {
  const { doubt, evidence = [], check } = facts.status.diagnosis ?? {};
  const article = doubt === undefined ? 'The' : 'the';
  if (kind === 'Configuration') return `${article} configuration of ${name}`;
  if (kind === 'Upstream' && isOwnFault(facts) && doubt)
    return `${name} or something that it calls`;
  if (kind !== 'Rollout')
    return isLeftOver(kind) && !errorClass ? `${name} (reason not known)` : name;
  // The evidence of that check lists the changed fields.
  const release =
    check === 'Change' && evidence[0]?.type === 'Change' ? '' : releaseName(facts.status, name);
  return `${article} release of ${name}${release && ` (${release})`}`;
};

/** `occurrences` has a newer count than the evidence. */
const crashText = (facts: IncidentFacts, reading: Reading): string => {
  const { occurrences, diagnosis } = facts.status;
  const isKilled = !!occurrences?.oomKills || diagnosis?.evidence[0]?.type === 'OOMKill';
  const verb = periodOf(facts, reading).isPast ? 'kept' : 'keeps';
  return `container ${placeOf(facts)?.container} ${verb} terminating${isKilled ? ': OOMKilled' : ''}`;
};

export const briefly = (name: string | undefined, row: EvidenceRow | undefined): string =>
  (row?.subject === name ? row?.brief : undefined) ?? factAbout(name, row);

const suspectSentence = (
  diagnosis: IncidentDiagnosis,
  cause: Cause,
  facts: IncidentFacts,
  fact: string,
): string => {
  const name = suspectName(cause, facts);
  // Without fields, the sentence begins with its subject.
  const isWhole = fact === diagnosis.evidence[0]?.text;
  const suspect = [name, fact].filter(Boolean).join(isWhole ? '. ' : ': ');
  if (diagnosis.doubt !== undefined) return `Possibly ${suspect}.`;
  const isNamed = fact !== '' && cause.kind === 'Configuration';
  return `${placeText(diagnosis, fact) ?? (isNamed ? fact : suspect)}.`;
};

/** Adds what the fault has broken: the words of Kubernetes, or for a change the first evidence that is not another change. */
const withEffect = (
  line: CauseLine,
  { status: { outage, diagnosis } }: IncidentFacts,
): CauseLine => {
  const { cause, doubt, evidence = [] } = diagnosis ?? {};
  if (outage !== undefined)
    return line.hasOutage
      ? line
      : { ...line, text: `${line.text} ${sentence(outage.message)}`, hasOutage: true };
  const effect = evidence.slice(1).find(({ type = 'Change' }) => type !== 'Change');
  return effect && cause?.kind === 'Configuration' && doubt === undefined
    ? {
        ...line,
        text: `${line.text} Effect: ${factAbout(cause.name, effect)}.`,
        shown: [...line.shown, effect],
      }
    : line;
};

const diagnosedCause = (
  diagnosis: IncidentDiagnosis,
  facts: IncidentFacts,
  reading: Reading,
  isBrief: boolean,
): CauseLine => {
  const { cause, doubt, contradiction = doubt, evidence } = diagnosis;
  if (cause === undefined || (cause.percent === 0 && doubt !== undefined)) {
    const unknown = { text: sentence(`not known: ${doubt}`), shown: [] };
    return isBrief ? unknown : withEffect(unknown, facts);
  }
  const isCounted = isCountedCrash(facts);
  const fact = isCounted
    ? crashText(facts, reading)
    : (isBrief ? briefly : factAbout)(cause.name, evidence[0]);
  const line = {
    text: suspectSentence(diagnosis, cause, facts, fact),
    shown: evidence.slice(0, 1),
    hasOutage: isCounted || evidence[0]?.type === 'Outage',
  };
  if (isBrief) return line;
  if (doubt !== undefined) {
    const also = contradiction === doubt ? '' : ` Also, ${contradiction}.`;
    const text = `${line.text} Not confirmed, because ${doubt}.${also}`;
    return withEffect({ ...line, text }, facts);
  }
  const percent = calibratedPercent(diagnosis);
  return {
    ...withEffect(line, facts),
    ...(percent !== undefined && { confidence: `Confidence: ${percent} %.` }),
  };
};

/** What Kubernetes reports is a fact, and needs no probability. */
export const outageSentence = (facts: IncidentFacts, fact: string): string =>
  isOwnFault(facts) ? sentence(fact) : `${facts.status.outage?.workload}: ${fact}.`;

const observedCause = (facts: IncidentFacts, reading: Reading, isBrief: boolean): CauseLine => {
  const { spec, status } = facts;
  const { diagnosis, concurrency: [finding] = [], cause, quorum, message } = status;
  const plain = (clause: string): CauseLine => ({ text: sentence(clause), shown: [] });
  const running = exhaustionIn(facts);
  if (running !== null) return plain(dated(running.text, running.observedMs, facts, reading));
  const outage = causingOutage(status);
  if (outage !== undefined && !isCountedCrash(facts))
    return { text: outageSentence(facts, outage.message), shown: [], hasOutage: true };
  if (diagnosis !== undefined && quorum === undefined)
    return diagnosedCause(diagnosis, facts, reading, isBrief);
  if ('invariantRef' in spec && status.state !== 'Resolved' && message) return plain(message);
  return plain(finding?.summary ?? cause?.summary ?? 'not known yet');
};

/** Says what is wrong, and where. @param isBrief without doubts, statistics and effects */
export const causeOf = (facts: IncidentFacts, reading: Reading, isBrief = false): CauseLine => {
  const line = observedCause(facts, reading, isBrief);
  return { ...line, text: withClockTimes(line.text, reading) };
};
