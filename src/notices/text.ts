// SPDX-License-Identifier: Apache-2.0
import type { News } from '../api/incident.ts';
import type { StoredFinding } from '../api/incident-concurrency.ts';
import {
  applicationText,
  locationText,
  pullRequestText,
  shortCommit,
} from '../gitops/source-text.ts';
import { edgeText, findingHeadline, isCycle, mainPathOf } from '../incidents/concurrency-text.ts';
import { suspectsOf } from '../incidents/text/diagnosis.ts';
import type { Notification } from './notification.ts';

const HEADINGS: Readonly<Record<News, string>> = {
  Found: '',
  Asked: 'Your approval is needed: ',
  Escalated: 'Manual intervention needed: ',
  Resolved: 'Resolved: ',
};

/** Pieces of evidence in a notification, that of the summary included. */
const MAX_EVIDENCE = 3;
/** Edges of a wait-for graph without a cycle. */
const MAX_EDGES = 4;

/** Names the problem in one line. */
export const titleOf = ({ news, cluster, cause, workload, namespace }: Notification): string =>
  `${cluster === '' ? '' : `[${cluster}] `}${HEADINGS[news]}${cause} in ${workload.kind} ${namespace}/${workload.name}`;

const diagnosisLines = ({ diagnosis, news }: Notification): readonly string[] => {
  if (diagnosis === undefined || news === 'Resolved') return [];
  const victims = diagnosis.chain.map(({ name }) => name).join(', ');
  // The summary has the first suspect and its strongest evidence.
  const others = diagnosis.doubt === undefined ? [] : suspectsOf(diagnosis).slice(1);
  return [
    ...diagnosis.evidence.slice(1, MAX_EVIDENCE).map(({ text }) => `Evidence: ${text}`),
    ...others.map((text) => `Other suspect: ${text}`),
    victims && `Affected: ${victims}.`,
    `To do: ${diagnosis.advice}`,
  ];
};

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
export const findingLines = ({ concurrency = [], news }: Notification): readonly string[] => {
  const [first, ...others] = concurrency;
  if (first === undefined || news === 'Resolved') return [];
  return [
    `Finding: ${findingHeadline(first)}`,
    waitLine(first),
    ...orderLines(first),
    first.caveat === undefined ? '' : `Caveat: ${first.caveat}`,
    ...first.remedies.slice(0, 1).map((remedy) => `Remedy: ${remedy}`),
    others.length === 0 ? '' : `Also found: ${others.map(findingHeadline).join('; ')}`,
  ];
};

/** Describes a release in Git. These lines quote names that users have chosen. */
export const releaseLines = ({ source, news }: Notification): readonly string[] => {
  if (source === undefined || news === 'Resolved') return [];
  const { goodRevision = '', badRevision, missing, pullRequest, changes } = source;
  const revisions = badRevision
    ? `last good revision ${shortCommit(goodRevision)}, bad revision ${shortCommit(badRevision)}`
    : `the revisions are not known: ${missing}`;
  return [
    `Release: ${[applicationText(source), locationText(source), revisions].filter(Boolean).join('; ')}.`,
    badRevision || changes.length === 0 ? '' : `Change in Git: ${changes.join('; ')}.`,
    pullRequest && !pullRequest.url ? `Pull request ${pullRequestText(pullRequest)}.` : '',
  ];
};

const revertLines = ({ source, news, incidents, namespace }: Notification): readonly string[] => {
  if (source === undefined || news === 'Resolved') return [];
  const { revert = `kubectl homeostat fix incident/${incidents.at(-1)} -n ${namespace}` } = source;
  const { url, state = '' } = source.pullRequest ?? {};
  return [`To revert: ${revert}`, url ? `Pull request (${state.toLowerCase()}): ${url}` : ''];
};

/** Describes the problem, the response and the affected pods. Each format adds the commands itself. */
export const linesOf = (notification: Notification): readonly string[] => {
  const { news, summary, doing, pods, foundBy, isBack, incidents, namespace } = notification;
  const details = [
    ...findingLines(notification),
    ...diagnosisLines(notification),
    ...releaseLines(notification),
    ...revertLines(notification),
  ];
  const named = pods.slice(0, 5).join(', ');
  const more = pods.length > 5 ? ` and ${pods.length - 5} more` : '';
  return [
    summary,
    doing,
    ...details,
    details.length === 0
      ? ''
      : `More: kubectl homeostat explain incident/${incidents.at(-1)} -n ${namespace}`,
    isBack && news === 'Found'
      ? 'The problem has recurred, so its cause is still there. You will be notified again when it has not recurred for 12 hours, or when it needs your attention.'
      : '',
    `${pods.length === 0 ? '' : `Pods: ${named}${more}. `}Detected by ${foundBy}.`,
  ].filter((line) => line !== '');
};
