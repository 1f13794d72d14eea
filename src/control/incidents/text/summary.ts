// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident as a title and four lines, with all doubts and statistics: for its status and `explain`. The short form
 * shares most of it. Pure: they are written from the stored facts and the time of reading.
 *
 * ```
 * Memory leak in web
 * Impact  OOM-killed 11 times since 02:10, last killed at 04:02. Pod web-1 is expected to run out of memory in ...
 * Cause   The memory of container app grows by 600 MiB an hour, with 210 MiB of 256 MiB used.
 * Done    Waiting for approval of the restart of pod web-1.
 * To do   Decide within about 3 minutes (by 04:09) to prevent the failure. The request expires at ...
 * ```
 */

import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import type { FaultKind } from '../../../base/domain/diagnosis/fault.ts';
import { OUTAGE_TITLES } from '../../../base/domain/evidence/outage.ts';
import { UNATTRIBUTED_TEXT } from '../../../base/domain/evidence/sources.ts';
import { isAwaitingApproval } from '../../../kubernetes/objects/healing-action.ts';
import { findingTitle } from '../concurrency-text.ts';
import { notServingIn } from '../not-serving.ts';
import { causeOf } from './cause.ts';
import { isLeftOver } from './diagnosis.ts';
import {
  asShown,
  causingOutage,
  detectorOf,
  type IncidentFacts,
  isLeak,
  isOnlyNearLimit,
} from './facts.ts';
import { platformLines, victimTitle } from './platform.ts';
import { impactText } from './problem.ts';
import { suspectsRestart } from './release.ts';
import { replicationTexts } from './replication.ts';
import { responseText } from './response.ts';
import { blamedChange, changeBehindOwnError, isWholeDeploy } from './suspect.ts';
import { type Reading, withClockTimes } from './time.ts';
import { PROGRAM, todoOf } from './todo.ts';
import { afterTrial } from './trial.ts';
import { inWords, sentences } from './words.ts';

/** An Incident in short. Any part of it may quote a workload, so it is text and never markup. */
export interface Summary {
  readonly title: string;
  readonly cause: string;
  readonly impact: string;
  /** What was done, why nothing is done, or how the problem ended. */
  readonly response: string;
  readonly todo: string;
  /** Shell commands that belong to `todo`. */
  readonly commands: readonly string[];
}

/** Each is followed by the name of the service at fault. */
const FAULTS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    Rollout: 'Bad release of',
    Configuration: 'Bad configuration change in',
    Scaling: 'Harmful scaling of',
    Crash: 'Crashes in',
    Memory: 'Memory shortage in',
    Cpu: 'CPU shortage in',
    Volume: 'Volume filling up in',
    SlowQuery: 'Slow query in',
    Database: 'Database errors in',
    PoolExhausted: 'Exhausted connection pool in',
    Network: 'Network fault on the way to',
    Code: 'Errors in',
    Slow: 'Slowdown in',
    Silent: 'No response from',
    Unavailable: 'No Ready pod in',
    Upstream: 'Failing calls to',
    Surge: 'Traffic surge in',
    Dns: 'Name resolution failure at',
    Node: 'Failure of',
    Zone: 'Failure of',
  } satisfies Record<FaultKind, string>),
);

const REQUESTS: ReadonlyMap<string, string> = new Map([
  ['AutoscaleApproval', 'Autoscaling settings of'],
  ['QuorumAction', 'Proposed change to'],
]);

const requestTitle = (facts: Pick<IncidentFacts, 'spec' | 'status'>): string | undefined => {
  const firing = 'holdRef' in facts.spec && facts.spec.holdRef.firing;
  return firing
    ? `${firing.charAt(0).toUpperCase()}${firing.slice(1)}: more replicas for`
    : REQUESTS.get(detectorOf(facts));
};

/** A less likely suspect is not named in a title. */
const LIKELY_PERCENT = 50;

const outageTitle = (status: IncidentFacts['status']): string | undefined => {
  const outage = causingOutage(status);
  const [, title] =
    Object.entries(OUTAGE_TITLES).find(([reason]) => reason === outage?.reason) ?? [];
  return title && `${title} ${outage?.workload}`;
};

/** A workload whose responses have shifted is not unavailable, even while the cause is in doubt. */
const shiftTitle = ({ outage, diagnosis }: IncidentFacts['status']): string | undefined =>
  outage?.shift &&
  diagnosis?.cause?.kind === 'Unavailable' &&
  diagnosis.cause.name === outage.workload
    ? `${OUTAGE_TITLES.ResponsesShifted} ${outage.workload}`
    : undefined;

const symptomName = (facts: Pick<IncidentFacts, 'spec' | 'status'>): string => {
  const { concurrency: [finding] = [], diagnosis } = facts.status;
  if (finding !== undefined) return findingTitle(finding);
  if (isOnlyNearLimit(facts)) return 'Memory near the limit';
  const alert = facts.status.evidence?.find(
    ({ classification }) => classification === 'alert',
  )?.key;
  if (alert && detectorOf(facts) === 'Alert') return `Alert ${alert}`;
  if (facts.status.outage?.shift && detectorOf(facts) === 'Unavailable')
    return 'Fewer good responses';
  if (detectorOf(facts) === 'RolloutRegression') return 'Problems with new pods';
  // That detector also finds logins that fail.
  const mayFail = detectorOf(facts) === 'SlowQuery' && diagnosis?.cause?.kind === 'Configuration';
  return mayFail ? 'Database problems' : inWords(detectorOf(facts));
};

const faultTitle = ({
  kind,
  name,
  pod,
  errorClass,
}: NonNullable<IncidentDiagnosis['cause']>): string => {
  const fault = `${FAULTS.get(kind) ?? `${inWords(kind)} in`} ${pod ? `one pod of ${name}` : name}`;
  return errorClass ? `${fault}: ${inWords(errorClass).toLowerCase()}` : fault;
};

const queueTitle = ({ diagnosis }: IncidentFacts['status']): string | undefined => {
  if (diagnosis?.check !== 'QueueStalled' || diagnosis.cause === undefined) return undefined;
  const { kind, name } = diagnosis.cause;
  return `${kind === 'Slow' ? 'Busy consumer' : 'Queue not consumed by'} ${name}`;
};

const titleOf = (facts: Pick<IncidentFacts, 'spec' | 'status'>): string =>
  queueTitle(facts.status) ?? generalTitle(facts);

/** Names the problem by its cause, such as `Bad release of catalog`. Without a likely cause it names the symptom. */
const generalTitle = (facts: Pick<IncidentFacts, 'spec' | 'status'>): string => {
  const { spec, status } = facts;
  const { name, uid } = spec.subject.workload;
  const detector = detectorOf(facts);
  const { cause, doubt, contradiction, release } = status.diagnosis ?? {};
  // The crashes that a leak causes are diagnosed too, but the leak says more.
  if (cause !== undefined && status.quorum === undefined && !isLeak(facts)) {
    const fault = faultTitle(cause);
    if (doubt === undefined) return outageTitle(status) ?? fault;
    const isElsewhere =
      cause.workloadUid !== uid && cause.name !== name && cause.percent >= LIKELY_PERCENT;
    // A contradiction weakens a confirmed cause, and must not put a mere guess into the title.
    const isSpecific = cause.errorClass || cause.pod || cause.kind === 'Volume';
    if (doubt === contradiction || release || isElsewhere || isSpecific)
      return `${fault} (suspected)`;
  }
  if ('invariantRef' in spec) return `Invariant ${spec.invariantRef.name} violated in ${name}`;
  if (detector === 'NetworkPartition' && notServingIn(status) === 'member')
    return `Member not serving in ${name}`;
  return `${requestTitle(facts) ?? replicationTexts(status.quorum)?.title ?? `${symptomName(facts)} in`} ${name}`;
};

/** Returns the lines that differ where more is known than the diagnosis says. */
const correctedLines = (
  facts: IncidentFacts,
  detail: string,
  confidence = '',
): Partial<Summary> | undefined => {
  const { diagnosis, quorum } = facts.status;
  if (diagnosis === undefined || quorum || isLeak(facts)) return undefined;
  const trial = afterTrial(facts);
  if (trial) return { ...trial, cause: `${trial.cause} The diagnosis before the trial: ${detail}` };
  if (suspectsRestart(facts.status))
    return { title: `Problems after a restart of ${diagnosis.cause?.name}` };
  // The suspect revision comes first if nothing, or only the workload's own log, says why the workload fails.
  const { kind = '', errorClass, pod } = diagnosis.cause ?? {};
  const isOpen = isLeftOver(kind) && !errorClass && !pod;
  const suspect = isOpen ? blamedChange(facts.status) : changeBehindOwnError(facts.status);
  if (suspect) return { cause: `${suspect} ${detail} ${confidence}`.trimEnd() };
  if (!isWholeDeploy(facts.status)) return undefined;
  return {
    title: `Bad deploy of ${diagnosis.cause?.name}${diagnosis.doubt === undefined ? '' : ' (suspected)'}`,
    cause: `${blamedChange(facts.status)} The image and the settings changed together, so either may be at fault. ${detail}`,
  };
};

/** Says that the evidence may be forged, unless a request for approval says so already. */
export const withSenderDoubt = (cause: string, { status, actions }: IncidentFacts): string =>
  status.evidence?.some(({ measures }) => measures?.['unattributed']) &&
  !actions.some(
    (each) =>
      isAwaitingApproval(each) && each.spec.approvalCase?.reasons.includes('UntrustedSignal'),
  )
    ? sentences(cause, UNATTRIBUTED_TEXT)
    : cause;

/** Writes the summary. @param program how the reader calls the plugin */
export const summaryOf = (stored: IncidentFacts, reading: Reading, program = PROGRAM): Summary => {
  const facts = asShown(stored);
  const { text, shown, confidence } = causeOf(facts, reading);
  const { todo, commands } = todoOf(facts, reading, program);
  const lines = {
    title: victimTitle(facts) ?? shiftTitle(facts.status) ?? titleOf(facts),
    cause: confidence ? `${text} ${confidence}` : text,
    impact: impactText(facts, shown, reading),
    response: withClockTimes(responseText(facts, reading), reading),
    todo,
    commands,
    ...correctedLines(facts, text, confidence),
    ...platformLines(facts, reading),
  };
  return { ...lines, cause: withSenderDoubt(lines.cause, facts) };
};

/** The lines that are present, each with its label. */
export const labeledLines = (
  lines: Omit<Summary, 'title' | 'commands'> & Partial<Record<'error' | 'log', string | undefined>>,
): readonly (readonly [label: string, text: string])[] => [
  ['Impact', lines.impact],
  ['Cause', lines.cause],
  ...(lines.error ? [['Error', lines.error] as const] : []),
  ...(lines.log ? [['Log', lines.log] as const] : []),
  ['Done', lines.response],
  ['To do', lines.todo],
];
