// SPDX-License-Identifier: Apache-2.0
/** An Incident as a person reads it in half a minute: what, since when, why, what was done, what to do. */

import type { IncidentStatus } from '../../api/incident.ts';
import type { IncidentDiagnosis } from '../../api/incident-diagnosis.ts';
import type { Activity } from '../../console/timeline/activity.ts';
import { branchesOf } from '../../console/views/chain.ts';
import type { UnixMs } from '../../domain/clock.ts';
import { repeats } from '../../incidents/concurrency-text.ts';
import { adviceLines, suspectsOf, suspectText } from '../../incidents/text/diagnosis.ts';
import type { KubeObject } from '../../kube/resource.ts';
import { textAt } from '../../objects/raw-json.ts';
import { printFindings } from '../findings.ts';
import { printMatrix } from '../matrix.ts';
import type { Page, Span } from '../page.ts';
import { dayOf, timeOfDay } from '../when.ts';

const MARGIN = 10;

/** What the page is made of. */
export interface Explained {
  readonly incident: KubeObject;
  readonly status: IncidentStatus;
  /** Oldest first. */
  readonly activities: readonly Activity[];
  readonly program: string;
  readonly now: UnixMs;
}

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
  for (const [index, text] of texts.entries())
    page.beside(MARGIN, index === 0 ? [{ strong: title }] : [], text);
};

const printSuspects = (page: Page, diagnosis: IncidentDiagnosis): void => {
  const { cause, doubt } = diagnosis;
  const isNamed = cause !== undefined && doubt === undefined;
  section(page, 'Cause', [
    isNamed ? { bad: suspectText(cause) } : { warn: `not confirmed: ${doubt}` },
  ]);
  section(page, isNamed ? 'Others' : 'Suspects', suspectsOf(diagnosis).slice(isNamed ? 1 : 0));
};

const printEffects = (
  page: Page,
  { cause, chain, evidence, symptoms }: IncidentDiagnosis,
): void => {
  if (cause !== undefined && chain.length > 0) drawChain(page, cause.name, chain);
  page.line();
  section(
    page,
    'Evidence',
    evidence.flatMap(({ text, traceIds }) => [
      `- ${text}`,
      ...traceIds.slice(0, 1).map((id) => ({ faint: `trace ${id}` })),
    ]),
  );
  const byWorkload = Map.groupBy(symptoms, ({ workload }) => workload);
  section(
    page,
    'Symptoms',
    [...byWorkload].map(
      ([workload, rows]) => `${workload}: ${rows.map(({ detector }) => detector).join(', ')}`,
    ),
  );
};

const printCause = (page: Page, status: Explained['status']): void => {
  const { diagnosis, cause, quorum, concurrency: findings = [] } = status;
  if (diagnosis !== undefined && quorum === undefined) printSuspects(page, diagnosis);
  else if (cause !== undefined && !findings.some((each) => repeats(cause.summary, each)))
    section(page, 'Cause', [cause.summary]);
  if (quorum !== undefined) printMatrix(page, quorum);
  printFindings(page, findings, { margin: MARGIN, headOf: (strong) => [{ strong }] });
};

/** Writes the page. */
export const printIncident = (
  page: Page,
  { incident, status, activities, program, now }: Explained,
): void => {
  const { state, reason, message = '', diagnosis, cause, openedAt, closedAt } = status;
  const [kind, name] = ['kind', 'name'].map((field) =>
    textAt(incident, 'spec', 'subject', 'workload', field),
  );
  const when = (time: string): string =>
    `${dayOf(Date.parse(time), now)} ${timeOfDay(Date.parse(time))}`;
  const what = textAt(incident, 'spec', 'detector') || (cause?.type ?? 'Failure');
  page.line(
    { strong: `${what} in ${kind} ${incident.metadata.namespace}/${name}: ` },
    state === 'Resolved' ? { good: state } : { bad: state },
  );
  page.line();
  section(page, 'Since', [
    `${when(diagnosis?.since ?? openedAt)}${closedAt === undefined ? '' : `; ${state.toLowerCase()}: ${when(closedAt)}`}`,
  ]);
  printCause(page, status);
  if (diagnosis !== undefined) printEffects(page, diagnosis);
  section(
    page,
    'Timeline',
    (status.timeline ?? []).map(({ time, values }) => `${timeOfDay(Date.parse(time))} ${values}`),
  );
  page.line();
  section(
    page,
    'Done',
    activities.map(({ atMs, did }) => `${timeOfDay(atMs)} ${did}`),
  );
  const answers = activities.flatMap(({ answer }) =>
    answer === undefined ? [] : [`${program} ${answer}`],
  );
  if (answers.length === 0) section(page, 'Now', [[reason, message].filter(Boolean).join(': ')]);
  section(page, 'To do', [
    ...answers,
    ...(status.source === undefined
      ? []
      : [`${program} fix incident/${incident.metadata.name} -n ${incident.metadata.namespace}`]),
    ...(diagnosis === undefined || reason === 'SignalCleared' ? [] : adviceLines(diagnosis.advice)),
  ]);
};
