// SPDX-License-Identifier: Apache-2.0
/** Builds the content of a notification. Pure. */

import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentStatus } from '../../api/incident.ts';
import type { IncidentSource } from '../../api/incident-source.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { withoutLogQuotes } from '../../base/domain/telemetry/quotation.ts';
import { ordinaryNoun, remedyOf } from '../../kubernetes/objects/approval-request.ts';
import { isAwaitingApproval } from '../../kubernetes/objects/healing-action.ts';
import { publicChangeText } from '../gitops/source-text.ts';
import { factsOf, type IncidentFacts } from '../incidents/text/facts.ts';
import { furtherEvidence } from '../incidents/text/further-evidence.ts';
import { modelNoteText } from '../incidents/text/model-note.ts';
import { shortFormOf } from '../incidents/text/short-form.ts';
import { affectedIn } from './affected.ts';
import { type DueMessage, severityIn } from './due.ts';
import { escalationOf } from './escalations.ts';
import { incidentLink, runbookLink } from './links.ts';
import type { ApprovalPrompt, Notification, NotifiedSource } from './notification.ts';
import { promptOf } from './pending-requests.ts';
import { causeNamespaceOf, type TrackedIncident, unsentDecisions } from './problems.ts';

/** Returns the fields that identify a problem to a receiver. They stay the same until it is resolved. */
export const subjectOf = ({ metadata, spec }: TrackedIncident) => ({
  namespace: metadata.namespace,
  workload: { kind: spec.subject.workload.kind, name: spec.subject.workload.name },
  foundBy:
    'policyRef' in spec
      ? `${spec.policyRef.kind ?? 'HealingPolicy'} ${spec.policyRef.name}`
      : `InvariantSpec ${spec.invariantRef.name}`,
  cause: 'policyRef' in spec ? spec.detector : 'InvariantViolated',
});

/** The namespaces and workloads that a receiver covers. */
export interface Route {
  readonly runbookHosts?: readonly string[] | undefined;
  readonly covers: (namespace: string) => boolean;
  /** @param uid `undefined` for a service that is not a known workload */
  readonly coversWorkload: (uid: string | undefined) => boolean;
  readonly quotesLogs?: boolean | undefined;
}

const notified = ({
  changes,
  patch: _,
  commits: __,
  files: ___,
  goodTemplateHash: ____,
  ...source
}: IncidentSource): NotifiedSource => ({
  ...source,
  changes: changes.map(publicChangeText),
});

/** Returns the status without anything of the namespaces that a receiver does not cover. */
const visibleStatus = (
  tracked: TrackedIncident,
  { covers, coversWorkload }: Route,
): IncidentStatus => {
  const { status, metadata } = tracked;
  const { state, reason, openedAt, closedAt, outcome, outcomeDoubt, diagnosis } = status;
  if (!covers(causeNamespaceOf(tracked) ?? metadata.namespace)) {
    const cause = { type: 'Elsewhere', summary: 'The root cause is in another namespace.' };
    return { state, reason, openedAt, closedAt, outcome, outcomeDoubt, cause };
  }
  if (status.platform) {
    const workloads = status.platform.workloads.filter(({ namespace }) => covers(namespace));
    return { ...status, platform: { ...status.platform, workloads } };
  }
  if (diagnosis === undefined) return status;
  const chain = diagnosis.chain.filter(({ workloadUid }) => coversWorkload(workloadUid));
  const symptoms = diagnosis.symptoms.filter(({ workload }) =>
    covers(workload.split('/')[0] ?? ''),
  );
  return { ...status, diagnosis: { ...diagnosis, chain, symptoms } };
};

const detailsOf = (facts: IncidentFacts, questions: readonly ApprovalPrompt[], nowMs: UnixMs) => {
  const { reason, message, occurrences, diagnosis, concurrency, source } = facts.status;
  const { outcome, outcomeDoubt } = facts.status;
  const reading = { nowMs, medium: 'message' } as const;
  const { title, cause, commands, ...lines } = shortFormOf(facts, reading);
  const rule = facts.actions.findLast((each) => each.spec.rule && isAwaitingApproval(each));
  return {
    headline: rule && questions.length === 1 ? `${title}: ${remedyOf(rule, ordinaryNoun)}` : title,
    summary: cause,
    ...lines,
    commands: commands.filter((each) => !questions.some(({ approve }) => approve.includes(each))),
    evidence: furtherEvidence(facts, reading).flatMap(({ text }) => text || []),
    ...(outcome && { outcome }),
    ...(outcomeDoubt && { outcomeDoubt }),
    ...(occurrences && { oomKills: occurrences.oomKills, crashes: occurrences.crashes }),
    ...(diagnosis && { diagnosis }),
    ...(concurrency && { concurrency }),
    ...(source && { source: notified(source) }),
    doing: [reason, message].filter(Boolean).join(': '),
  };
};

const MAX_LOGGED = 2;

/** A webhook or Alertmanager passes text on to services whose markup is not known, so no markup may be left. */
const defused = (text: string): string =>
  text
    .replaceAll(/[<[{]/g, '(')
    .replaceAll(/[>\]}]/g, ')')
    .replaceAll(/[`*~|]|(?<![\p{L}\p{N}])_+|_+(?![\p{L}\p{N}])/gu, '')
    .replaceAll('@', '(at)')
    .replaceAll(/:(?=\S)|\.(?=\p{L}{2})/gu, '($&)');

const proposalIn = ({ proposals: [first] = [] }: IncidentStatus, { quotesLogs }: Route) => {
  if (first === undefined) return {};
  const { lead, quotes } = modelNoteText(first);
  return { proposal: { lead, ...(quotesLogs && { words: defused(quotes.join('; ')) }) } };
};

const countIn = ({ affectedWorkloads }: Pick<IncidentStatus, 'affectedWorkloads'>) =>
  affectedWorkloads === undefined ? {} : { affectedWorkloads };

/** A log can hold customers' data, and clients can write into it. Its class is a word of our own. */
const loggedIn = ({ investigation }: IncidentStatus, { quotesLogs }: Route) =>
  (investigation?.errors ?? [])
    .filter(({ continues }) => continues)
    .slice(0, MAX_LOGGED)
    .map(({ workload, errorClass, history, line }) => ({
      workload,
      history,
      ...(errorClass && { errorClass }),
      ...(quotesLogs && line && { line }),
    }));

/** A link takes the place of the URL in the text, which formats escape. */
const withRunbookLink = (status: IncidentStatus, { runbookHosts }: Route) => {
  const url = status.state !== 'Resolved' && runbookLink(status.runbookUrl, runbookHosts);
  return url ? { status: { ...status, runbookUrl: undefined }, runbookLink: url } : { status };
};

const podsOf = ({ spec, status }: TrackedIncident): readonly string[] =>
  !('since' in spec) && 'pod' in spec.subject
    ? (status.occurrences?.podNames ?? [spec.subject.pod?.name ?? []].flat())
    : (status.quorum?.about ?? []);

/** What a notification is written from, besides its Incidents. */
interface Context {
  readonly cluster: string;
  /** Empty: no links. */
  readonly consoleUrl: string;
  readonly route: Route;
  /** Those of the problem's namespace. */
  readonly actions: readonly HealingAction[];
  readonly nowMs: UnixMs;
}

/** A further workload is no type of its own for receivers. */
const sentAs = (news: DueMessage['news']): Notification['news'] =>
  news === 'Spread' ? 'Found' : news;

/** Builds the notification for a message. */
export const notificationOf = (
  message: DueMessage,
  { cluster, consoleUrl, route, actions, nowMs }: Context,
): Notification => {
  const { problem, episode, news, alerts, audience } = message;
  const { incidents, sinceMs, endMs, isBack } = episode;
  const last =
    incidents.findLast(({ status }) => status.state === news) ??
    incidents.findLast(({ status }) => status.state !== 'Resolved') ??
    (incidents.at(-1) as TrackedIncident);
  const allowed = <T>(data: T): T => (route.quotesLogs ? data : withoutLogQuotes(data));
  const questions =
    news === 'Resolved' ? [] : allowed(problem.waiting.map((each) => promptOf(each, consoleUrl)));
  const { needsCodeFixSince, ...rest } = allowed(visibleStatus(last, route));
  // One message says that the code needs a fix. An alert is a state, so it keeps saying it.
  const status = news === 'Recurring' || alerts ? { ...rest, needsCodeFixSince } : rest;
  const { status: shown, ...runbook } = withRunbookLink(status, route);
  const facts = factsOf({ ...last, status: shown }, actions);
  const subject = subjectOf(last);
  const only = questions.length === 1 ? questions[0] : undefined;
  const decided = alerts ? episode.decided.slice(-1) : unsentDecisions(episode);
  const [affected, logged] = [affectedIn(incidents, route.covers), loggedIn(status, route)];
  const escalation = escalationOf(incidents);
  return {
    id: problem.id,
    news: sentAs(news),
    ...(escalation && { escalation }),
    severity: severityIn(message),
    impactLevel: audience.impactLevel,
    ...(consoleUrl && { link: only?.link ?? incidentLink(consoleUrl, last.metadata) }),
    ...runbook,
    cluster,
    isBack,
    ...subject,
    ...allowed(detailsOf(facts, questions, nowMs)),
    // The message of an Incident that awaits approval only repeats the command in `questions`.
    ...(news === 'Asked' && questions.length > 0 && { doing: '' }),
    ...(affected.length > 0 && { affected, ...countIn(status) }),
    ...(logged.length > 0 && { logged }),
    ...proposalIn(status, route),
    pods: [...new Set(incidents.flatMap(podsOf))],
    incidents: incidents.map((each) => each.metadata.name),
    startedAtMs: sinceMs,
    endedAtMs: Number.isFinite(endMs) ? endMs : null,
    questions,
    ...(decided.length > 0 && { decisions: decided.map(({ uid: _, atMs: __, ...each }) => each) }),
    ...(alerts && {
      alerts: [
        ...alerts.firing.map((kind) => ({ kind, endedAtMs: null, severity: alerts.alertSeverity })),
        ...alerts.resolved.map(({ alert, time, severity }) => ({
          kind: alert,
          severity,
          endedAtMs: Date.parse(time),
        })),
      ],
    }),
  };
};
