// SPDX-License-Identifier: Apache-2.0

import { REQUEST_CAUSES } from '../../api/incident.ts';
import type { StoredFinding } from '../../api/incident-concurrency.ts';
import { certainOutcome } from '../../api/incident-outcome.ts';
import { PLATFORM } from '../../base/domain/evidence/platform.ts';
import { errorMeaning } from '../../base/domain/telemetry/logs/error-traits.ts';
import { asClause } from '../../base/domain/text/format.ts';
import { cutToBytes, escapeText } from '../../kubernetes/client/events/event-text.ts';
import {
  adviceOf,
  applicationText,
  locationText,
  pullRequestText,
  shortCommit,
} from '../gitops/source-text.ts';
import { edgeText, findingHeadline, isCycle, mainPathOf } from '../incidents/concurrency-text.ts';
import { stateText } from '../incidents/text/response.ts';
import { labeledLines } from '../incidents/text/summary.ts';
import { sentences } from '../incidents/text/words.ts';
import type { ApprovalPrompt, Notification, NotifiedDecision } from './notification.ts';

const HEADINGS = {
  Found: '',
  Asked: 'Your approval is needed: ',
  Escalated: 'Manual intervention needed: ',
  Killed: 'OOM-killed: ',
  Recurring: 'The problem is back: ',
  Suspended: 'Rolled back, and deploys are held: ',
  Decided: 'Decided: ',
  Worsened: 'Now urgent: ',
  Recovered: 'Recovered: ',
  Relapsed: 'Failing again: ',
  Resolved: 'Resolved: ',
} as const;

const MAX_HARM_BYTES = 240;
/** Pieces of evidence after the four lines. */
const MAX_EVIDENCE = 2;
/** Edges of a wait-for graph without a cycle. */
const MAX_EDGES = 4;

/** Decisions and effects of approvals. More are only counted. */
const MAX_REQUESTS = 3;
/** Further ones share a line. */
const MAX_WARNINGS = 5;

const deciderText = ({ decision, approver }: NotifiedDecision): string =>
  `${decision === 'Approve' ? 'Approved' : 'Rejected'} by ${approver}`;

/** A problem that is out of sight, or part of another, is not known to be over. */
const headingOf = (notification: Notification): string => {
  const { news, oomKills, cause, decisions } = notification;
  const outcome = certainOutcome(notification);
  const decided = decisions?.at(-1);
  const isRequestOnly = Object.values<string>(REQUEST_CAUSES).includes(cause);
  if (decided && (news === 'Decided' || (news === 'Resolved' && isRequestOnly)))
    return `${deciderText(decided)}${decided.result === 'Failed' ? ', but it did not succeed' : ''}: `;
  if (news === 'Killed' && !oomKills) return 'Crashed: ';
  return news === 'Resolved' && (outcome === 'NoLongerObserved' || outcome === 'Merged')
    ? `${stateText({ state: news, outcome })}: `
    : HEADINGS[news];
};

/** Names the problem in one line. */
export const titleOf = (notification: Notification): string => {
  const { cluster, headline, workload, namespace } = notification;
  // Such a headline names its object, which may have no namespace.
  const place =
    notification.cause === PLATFORM
      ? `Incident in ${namespace}`
      : `${workload.kind} ${namespace}/${workload.name}`;
  return `${cluster === '' ? '' : `[${cluster}] `}${headingOf(notification)}${headline} (${place})`;
};

/** A page may show nothing but its first words, so it begins with the harm. */
export const pageTitleOf = (notification: Notification): string => {
  const { cluster, impact: harm, impactLevel } = notification;
  if (impactLevel === 'None') return titleOf(notification);
  // The harm of the platform refers to the object in the title.
  if (notification.cause === PLATFORM) return `${titleOf(notification)}. ${asClause(harm)}`;
  return `${cluster && `[${cluster}] `}${cutToBytes(harm, MAX_HARM_BYTES)} ${titleOf({ ...notification, cluster: '' })}`;
};

/** Returns whether the lines say what a request would do. They always do for a HealingAction, which is named without a kind. */
export const isDescribed = ({ action, effect }: ApprovalPrompt): boolean =>
  effect !== undefined || !action.includes('/');

const decisionLines = ({ decisions = [], news }: Notification): readonly string[] => [
  ...decisions.slice(-MAX_REQUESTS).map((each) => {
    const { what, reason, outcome, result } = each;
    const label = news === 'Decided' && decisions.length === 1 ? 'Request' : deciderText(each);
    // The title has that approver, and the line "Done" says that a change is being verified, or why it failed.
    const shown =
      result === 'Failed' && news === 'Escalated' && each === decisions.at(-1)
        ? 'it did not succeed'
        : outcome;
    return `${label}: ${what}${reason && ` ("${reason}")`}.${result === 'Applied' ? '' : ` ${sentences(shown)}`}`;
  }),
  decisions.length > MAX_REQUESTS ? `Earlier decisions: ${decisions.length - MAX_REQUESTS}.` : '',
];

/** The warnings of further requests are part of their `what`, which comes with their commands. */
const requestLines = ({ questions }: Notification): readonly Line[] =>
  questions.slice(0, MAX_REQUESTS).flatMap(({ effect, warnings = [] }, index) => {
    const items = [...warnings.slice(0, MAX_WARNINGS), warnings.slice(MAX_WARNINGS).join('; ')];
    const list =
      warnings.length > 1
        ? ['Before you approve:', ...items.map((text) => text && `- ${text}`)]
        : warnings.map((text) => `Before you approve: ${text}`);
    return [quoting(effect ? `If approved: ${effect}` : ''), ...(index === 0 ? list.map(own) : [])];
  });

/** The evidence for a diagnosis is left to `explain`. */
const evidenceLines = ({ evidence, diagnosis }: Notification): readonly string[] =>
  diagnosis ? [] : evidence.slice(0, MAX_EVIDENCE).map((text) => `Evidence: ${text}`);

/** Formats cut long lines. */
const NAMES_IN_LINE = 12;

const affectedLines = (notification: Notification): readonly string[] => {
  const { affected = [], affectedWorkloads = 0, namespace } = notification;
  const names = affected.map((id) =>
    id.startsWith(`${namespace}/`) ? id.slice(namespace.length + 1) : id,
  );
  const lines = [...Map.groupBy(names, (_, at) => Math.floor(at / NAMES_IN_LINE)).values()].map(
    (some) => `Also affected: ${some.join(', ')}.`,
  );
  return affectedWorkloads > names.length
    ? [`In all, ${affectedWorkloads} other workloads are affected.`, ...lines]
    : lines;
};

const loggedLines = ({ logged = [] }: Notification): readonly string[] => [
  ...new Set(
    logged.map(
      ({ workload, history, errorClass, line }) =>
        `Log: ${workload} logs ${history === 'New' ? 'a new' : 'an'} error${errorMeaning(errorClass)}${line ? `: ${JSON.stringify(line)}` : '.'}`,
    ),
  ),
];

const proposalLines = ({ proposal }: Notification): readonly string[] => [
  proposal?.lead ?? '',
  proposal?.words ? `In the model's words: ${proposal.words}` : '',
];

const waitLine = ({ waitFor }: StoredFinding): string => {
  if (!waitFor?.edges.length) return '';
  const path = mainPathOf(waitFor);
  const edges = isCycle(path)
    ? path
    : [...new Set([...path, ...waitFor.edges])].slice(0, MAX_EDGES);
  return `${isCycle(path) ? 'Cycle' : 'Involved'}: ${edges.map((edge) => edgeText(waitFor, edge)).join('; ')}.`;
};

const orderLines = ({ interleaving }: StoredFinding): readonly string[] => {
  if (interleaving === undefined) return [];
  const steps = interleaving.steps.map(
    ({ lane, text, isConflict }) => `${'AB'[lane]} ${text}${isConflict ? ' (conflict)' : ''}`,
  );
  const traces = interleaving.lanes.map(
    ({ route, traceId }, at) => `${'AB'[at]} is ${route}, trace ${traceId}`,
  );
  return [`Order: ${steps.join('; ')}.`, `${traces.join('; ')}.`];
};

/** Receivers use proportional fonts, so the drawings of the first finding become sentences. */
const findingLines = ({ concurrency = [] }: Notification): readonly string[] => {
  const [first, ...others] = concurrency;
  if (first === undefined) return [];
  return [
    `Finding: ${findingHeadline(first)}`,
    waitLine(first),
    ...orderLines(first),
    first.caveat === undefined ? '' : `Caveat: ${first.caveat}`,
    others.length === 0 ? '' : `Also found: ${others.map(findingHeadline).join('; ')}`,
  ];
};

/** Describes a release in Git. */
const releaseLines = ({ source }: Notification): readonly string[] => {
  if (source === undefined) return [];
  const { goodRevision = '', badRevision, missing, pullRequest, changes } = source;
  const revisions = badRevision
    ? `last good revision ${shortCommit(goodRevision)}, bad revision ${shortCommit(badRevision)}`
    : `the revisions are not known: ${missing}`;
  return [
    `Release: ${[applicationText(source), locationText(source), revisions].filter(Boolean).join('; ')}.`,
    source.revert || changes.length === 0 ? '' : `Change in Git: ${changes.join('; ')}.`,
    ...adviceOf(source),
    pullRequest && !pullRequest.url ? `Pull request ${pullRequestText(pullRequest)}.` : '',
  ];
};

const revertLines = ({ source, news }: Notification): readonly string[] => {
  if (source === undefined || news === 'Resolved') return [];
  const { url, state = '' } = source.pullRequest ?? {};
  return [
    source.revert === undefined ? '' : `To revert: ${source.revert}`,
    url ? `Pull request (${state.toLowerCase()}): ${url}` : '',
  ];
};

/** One line of a notification. */
export interface Line {
  readonly text: string;
  /** It may quote telemetry or names that users chose, so anything in it that looks like a command is untrusted. */
  readonly isQuoting: boolean;
  /** Set on the line that links to the console. A format may show `label` in place of the text. */
  readonly link?: { readonly url: string; readonly label: string };
}

const own = (text: string): Line => ({ text, isQuoting: false });
const quoting = (text: string): Line => ({ text, isQuoting: true });

const footerOf = ({ pods, foundBy }: Notification): string => {
  const more = pods.length > 5 ? ` and ${pods.length - 5} more` : '';
  const named = pods.length === 0 ? '' : `Pods: ${pods.slice(0, 5).join(', ')}${more}. `;
  return `${named}Detected by ${foundBy}.`;
};

const linkLines = ({ link, runbookLink, questions }: Notification): readonly Line[] =>
  [
    { url: link, label: questions.length > 0 ? 'Review and decide' : 'Open in the console' },
    { url: runbookLink, label: 'Open the runbook' },
  ].flatMap(({ url, label }) =>
    url === undefined ? [] : { ...own(`${label}: ${url}`), link: { url, label } },
  );

/** Writes a line without control characters, in at most so many bytes. Half a command could do harm, so it is dropped. */
export const shortened = ({ text, isQuoting }: Line, maxBytes: number): string => {
  const whole = escapeText(text);
  const cut = cutToBytes(whole, maxBytes);
  return isQuoting || cut === whole
    ? cut
    : cut.replace(/\b(?:kubectl|etcdctl|helm|git|flux|argocd) [^`]*$/, '…');
};

/**
 * What a phone shows first: decisions, the four lines, what an approval would do, and the link. Then the details. Each
 * format adds the commands of approval requests itself.
 */
export const linesOf = (notification: Notification): readonly Line[] => {
  const { news, summary, commands, isBack, incidents, namespace } = notification;
  const details = ['Resolved', 'Recovered', 'Decided'].includes(news)
    ? []
    : [proposalLines, loggedLines, findingLines, evidenceLines, releaseLines];
  const incident = incidents.at(-1);
  // These follow a message that had the error.
  const error = news === 'Recovered' || news === 'Decided' ? undefined : notification.error;
  return [
    ...decisionLines(notification).map(quoting),
    ...labeledLines({ ...notification, cause: summary, error }).map(([label, text]) =>
      (label === 'Done' ? own : quoting)(`${label}: ${text}`),
    ),
    ...requestLines(notification),
    ...linkLines(notification),
    ...affectedLines(notification).map(quoting),
    ...commands.map((command) => own(`Run: ${command}`)),
    ...details.flatMap((of) => of(notification)).map(quoting),
    ...revertLines(notification).map(own),
    own(
      isBack && news === 'Found'
        ? 'The problem has recurred. You will be notified again when it has not recurred for 12 hours, or when it needs your attention.'
        : '',
    ),
    own(footerOf(notification)),
    own(incident ? `More: kubectl homeostat explain incident/${incident} -n ${namespace}` : ''),
  ].filter(({ text }) => text !== '');
};
