// SPDX-License-Identifier: Apache-2.0
/** An Incident as a Markdown document: the facts of a post-mortem, with an empty section for its authors. */

import type { StoredFinding } from '../../api/incident-concurrency.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { drawingsOf } from '../../control/incidents/concurrency-drawing.ts';
import { findingHeadline } from '../../control/incidents/concurrency-text.ts';
import { labeledLines, type Summary } from '../../control/incidents/text/summary.ts';
import type { IncidentDetail, Suspect } from '../model/incident.ts';

type Detail = Omit<IncidentDetail, 'postMortem'>;

/** Span names and log lines stay text: no markup, link, mention or line break of theirs takes effect. */
const plain = (text: string): string =>
  text
    .replaceAll(/[\s\p{Cc}]+/gu, ' ')
    .replaceAll(/[\\`*_[\]<>|#&~@!$]|:(?=\/\/)|(?<=www)\./gi, '\\$&');

const time = (ms: number): string =>
  `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} UTC`;

const section = (title: string, lines: readonly string[]): readonly string[] =>
  lines.length === 0 ? [] : [`## ${title}`, '', ...lines, ''];

const table = (head: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  rows.length === 0
    ? []
    : [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.map(plain).join(' | ')} |`);

const suspectText = ({ name, label }: Suspect): string => plain(`${name} (${label})`);

const summaryLines = (detail: Detail, summary: Summary): readonly string[] => {
  const { standing, sinceMs, openedMs, closedMs, policy } = detail;
  return [
    ...labeledLines(summary).map(([label, text]) => `- ${label}: ${plain(text)}`),
    `- Detected after: ${humanDuration(Math.max(0, openedMs - sinceMs))}`,
    closedMs === null
      ? `- State: ${standing}`
      : `- ${standing} after: ${humanDuration(closedMs - sinceMs)}`,
    `- Incident: ${plain(`${detail.namespace}/${detail.name}`)}`,
    ...(policy === null ? [] : [`- Policy: ${plain(policy)}`]),
  ];
};

const timelineOf = ({ timeline, actions }: Detail): string[] => [
  ...table(
    ['Time', 'Event'],
    timeline.map(({ atMs, text }) => [time(atMs), text]),
  ),
  ...(actions.missing ? ['', `The actions are missing: ${plain(actions.missing.message)}`] : []),
];

/** Only a guard that refused is part of what happened. */
const refusalsOf = ({ guards }: Detail): readonly string[] =>
  (guards?.rows ?? [])
    .filter(({ verdict }) => verdict === 'refused' || verdict === 'unknown')
    .map(({ message }) => `- ${plain(message)}`);

const rootCauseOf = ({ diagnosis }: Detail): readonly string[] => {
  if (diagnosis === null) return [];
  const { root, doubt, chain, others } = diagnosis;
  return [
    ...(root === null ? [] : [`- ${suspectText(root)}`]),
    ...chain.map(
      ({ depth, name, symptom }) =>
        `${'  '.repeat(depth)}- ${doubt === null ? 'affects' : 'may affect'} ${plain(`${name}: ${symptom}`)}`,
    ),
    ...(doubt === null ? [] : [`- Not confirmed: ${plain(doubt)}`]),
    ...others.map((other) => `- Other suspect: ${suspectText(other)}`),
  ];
};

const evidenceOf = ({ evidence, plots }: Detail): readonly string[] => [
  ...evidence.flatMap(({ text, traces }) => [
    text === '' ? '- Examples of the failure' : `- Observed: ${plain(text)}`,
    ...traces.map(({ id, url }) =>
      url === null ? `  - trace ${plain(id)}` : `  - trace [${id}](<${new URL(url).href}>)`,
    ),
  ]),
  ...(plots.value ?? []).map(({ title, summary }) => `- ${plain(`${title}: ${summary}`)}`),
];

const sourceOf = ({ source }: Detail): readonly string[] =>
  Object.entries({
    Application: source?.application,
    Repository: source?.location,
    'Last good revision': source?.goodRevision,
    'Bad revision': source?.badRevision,
    'Pull request': source?.pullRequest?.url,
  }).flatMap(([name, text]) => (text ? [`- ${name}: ${plain(text)}`] : []));

/** A drawing is an indented block after a paragraph, because nothing inside it can end it. */
const findingSection = (finding: StoredFinding): readonly string[] =>
  section(plain(findingHeadline(finding)), [
    `Observed: ${plain(finding.summary)}`,
    ...drawingsOf(finding).flatMap((lines) => ['', ...lines.map((line) => `    ${line}`)]),
    '',
    ...(finding.caveat === undefined ? [] : [`- Caveat: ${plain(finding.caveat)}`]),
    ...finding.remedies.map((remedy) => `- Remedy: ${plain(remedy)}`),
  ]);

/** Writes the document. @param summary with absolute times */
export const postMortem = (
  detail: Detail,
  summary: Summary,
  findings: readonly StoredFinding[],
): string => {
  const { title, workload } = detail;
  // An indented block, because nothing inside it can end it.
  const commands = summary.commands.map((each) => `    ${each.replaceAll(/\s+/g, ' ')}`);
  return [
    `# ${plain(`${title} (${workload.kind} ${workload.namespace}/${workload.name})`)}`,
    '',
    ...section('Summary', summaryLines(detail, summary)),
    ...section('Timeline', timelineOf(detail)),
    ...section('What blocked an action', refusalsOf(detail)),
    ...section('Root cause', rootCauseOf(detail)),
    ...section('Release in Git', sourceOf(detail)),
    ...findings.flatMap(findingSection),
    ...section('Evidence', evidenceOf(detail)),
    ...section('Suggested commands', commands),
    ...section('Follow-up', ['- [ ] What prevents this from happening again?']),
  ].join('\n');
};
