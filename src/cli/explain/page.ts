// SPDX-License-Identifier: Apache-2.0
/** An Incident as a person reads it in half a minute: four lines, then what happened when, and the evidence. */

import type { IncidentDiagnosis } from '../../api/incident-diagnosis.ts';
import { certainOutcome } from '../../api/incident-outcome.ts';
import { objectText } from '../../base/domain/evidence/platform.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { branchesOf } from '../../console/views/chain.ts';
import { changesView } from '../../console/views/changes.ts';
import { checkLines, suspectsOf } from '../../control/incidents/text/diagnosis.ts';
import type { IncidentFacts } from '../../control/incidents/text/facts.ts';
import { furtherEvidence, saidOfFindings } from '../../control/incidents/text/further-evidence.ts';
import { observationsOf } from '../../control/incidents/text/investigation.ts';
import { modelNoteText } from '../../control/incidents/text/model-note.ts';
import { stateText } from '../../control/incidents/text/response.ts';
import { summaryOf } from '../../control/incidents/text/summary.ts';
import { timelineOf } from '../../control/incidents/text/timeline.ts';
import { printFindings } from '../findings.ts';
import { printManualSteps, printMatrix } from '../matrix.ts';
import type { Page, Span } from '../page.ts';
import { printObservations, printSummary, withLog } from '../summary.ts';
import { dayOf, timeOfDay } from '../when.ts';

const MARGIN = 10;

type Chain = IncidentDiagnosis['chain'];

const drawChain = (page: Page, root: string, chain: Chain): void => {
  const rows = branchesOf(root, chain).map(({ link, isLast }) => {
    const indent = isLast.slice(0, -1).map((last) => (last ? '    ' : '│   '));
    return [`${indent.join('')}${isLast.at(-1) ? '└' : '├'}─► ${link.name}`, link.suffers] as const;
  });
  const width = Math.max(...rows.map(([branch]) => branch.length));
  page.line();
  page.beside(MARGIN, [{ strong: 'Chain' }], { bad: root });
  for (const [branch, suffers] of rows)
    page.beside(MARGIN + width + 2, [' '.repeat(MARGIN), branch], suffers);
};

const section = (page: Page, title: string, texts: readonly Span[]): void => {
  if (texts.length > 0) page.line();
  for (const [index, text] of texts.entries())
    page.beside(MARGIN, index === 0 ? [{ strong: title }] : [], text);
};

const proposalLines = ({ status: { proposals = [] } }: IncidentFacts): readonly Span[] =>
  proposals.map(modelNoteText).flatMap(({ lead, quotes }) => [{ warn: lead }, ...quotes]);

const symptomLines = ({ symptoms }: IncidentDiagnosis): readonly string[] =>
  [...Map.groupBy(symptoms, ({ workload }) => workload)].map(
    ([workload, rows]) => `${workload}: ${rows.map(({ detector }) => detector).join(', ')}`,
  );

/** The timeline has the other changes. */
const changeLines = ({ status }: IncidentFacts): readonly Span[] => {
  const { rows = [], note, deploy } = changesView(status) ?? {};
  return [
    ...(deploy ? [`Deploy: ${deploy.name} changed ${deploy.objects.join(', ')}`] : []),
    ...(deploy?.warning ? [deploy.warning] : []),
    ...rows
      .filter(({ isSuspect, atMs }) => isSuspect || atMs === null)
      .map(({ isSuspect, text }) => (isSuspect ? `Suspect: ${text}` : text)),
    ...(note ? [{ faint: note }] : []),
  ];
};

const printTimeline = (page: Page, facts: IncidentFacts, now: UnixMs): void => {
  page.line();
  let day = '';
  for (const { atMs, text } of timelineOf(facts)) {
    const next = dayOf(atMs, now);
    if (next !== day) page.beside(MARGIN, day === '' ? [{ strong: 'Timeline' }] : [], next);
    day = next;
    page.beside(MARGIN + '00:00:00 '.length, [' '.repeat(MARGIN), timeOfDay(atMs)], text);
  }
};

/** Writes the page. */
export const printIncident = (
  page: Page,
  facts: IncidentFacts,
  { program, now }: { readonly program: string; readonly now: UnixMs },
): void => {
  const { metadata, spec, status } = facts;
  const { diagnosis, quorum, concurrency = [] } = status;
  const object =
    'objectRef' in spec
      ? spec.objectRef
      : { ...spec.subject.workload, namespace: metadata.namespace };
  const summary = summaryOf(facts, { nowMs: now, medium: 'screen' }, program);
  const isOver = status.state === 'Resolved' && certainOutcome(status) !== 'NoLongerObserved';
  page.line(
    { strong: `${summary.title} (${objectText(object)}): ` },
    isOver ? { good: stateText(status) } : { bad: stateText(status) },
  );
  page.line();
  printSummary(page, withLog(summary, facts, program), MARGIN);
  if (quorum !== undefined) printMatrix(page, quorum);
  // The summary has the first step.
  const { manualSteps = [] } = quorum ?? {};
  if (status.state !== 'Resolved' && manualSteps.length > 1) printManualSteps(page, manualSteps);
  printFindings(page, concurrency, {
    margin: MARGIN,
    headOf: (strong) => [{ strong }],
    said: saidOfFindings(facts, summary.todo),
  });
  if (diagnosis?.cause !== undefined && diagnosis.chain.length > 0)
    drawChain(page, diagnosis.cause.name, diagnosis.chain);
  section(
    page,
    'Evidence',
    furtherEvidence(facts, { nowMs: now, medium: 'screen' }, true).flatMap(({ text, traceIds }) => [
      ...(text === '' ? [] : [`- ${text}`]),
      ...traceIds.slice(0, 1).map((id) => ({
        faint: `${text === '' ? '- an example of the failure: ' : ''}trace ${id}`,
      })),
    ]),
  );
  if (diagnosis !== undefined) {
    section(page, 'Others', quorum === undefined ? suspectsOf(diagnosis).slice(1) : []);
    section(page, 'Symptoms', symptomLines(diagnosis));
    section(page, 'Checks', quorum === undefined ? checkLines(diagnosis) : []);
  }
  section(page, 'Proposals', proposalLines(facts));
  const checked = observationsOf(status.investigation);
  if (checked.length > 0) page.line();
  printObservations(page, { strong: 'Checked' }, checked, MARGIN);
  section(page, 'Changes', changeLines(facts));
  printTimeline(page, facts, now);
};
