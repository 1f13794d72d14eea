// SPDX-License-Identifier: Apache-2.0
/** The answer of a backtest for people. Times are UTC: it is read in pull requests, by people elsewhere. */
import type { StoredFinding } from '../../api/incident-concurrency.ts';
import type { IncidentDiagnosis } from '../../api/incident-diagnosis.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { countedWithCommas } from '../../base/domain/text/format.ts';
import { adviceText } from '../../control/incidents/text/advice.ts';
import {
  calibratedPercent,
  shownDoubt,
  suspectsOf,
  suspectText,
} from '../../control/incidents/text/diagnosis.ts';
import type { Difference, Report } from '../../offline/backtest/backtest.ts';
import type { Blocked, Episode, Planned } from '../../offline/backtest/journal.ts';
import { printFindings } from '../findings.ts';
import type { Page, Span } from '../page.ts';

const MARGIN = 22;

/** A line without a time, which belongs to the row above it. */
type Detail = readonly [head: string, text: string];
type Row = readonly [
  time: string,
  head: Span,
  text: string,
  details?: readonly Detail[],
  findings?: readonly StoredFinding[],
];

const moment = (time: string): string => time.slice(0, 19).replace('T', ' ');
const between = (from: string, to: string): string =>
  humanDuration(Math.abs(Date.parse(to) - Date.parse(from)));
const acted = ({ length }: readonly unknown[]): string =>
  ['would not have acted', 'would have acted once'][length] ?? `would have acted ${length} times`;

const tally = ({ incidents, blocked }: Pick<Report, 'incidents' | 'blocked'>): string =>
  `: ${countedWithCommas(incidents.length, 'incident')}, ${countedWithCommas(blocked.length, 'refusal')}.`;

const listed = (head: string, texts: readonly string[]): readonly Detail[] =>
  texts.map((text, index) => [index === 0 ? head : '', text]);

/** @param said the topic of the line above, which is not repeated */
const diagnosisDetails = (diagnosis: IncidentDiagnosis, said?: string): readonly Detail[] => {
  const { cause, evidence, chain, advice, nextStep } = diagnosis;
  const doubt = shownDoubt(diagnosis);
  const isConfirmed = cause !== undefined && doubt === undefined;
  // The line of a suspect quotes its strongest evidence.
  const quoted = isConfirmed || cause === undefined ? 0 : 1;
  return [
    [
      'cause',
      isConfirmed ? suspectText(cause, calibratedPercent(diagnosis)) : `not confirmed: ${doubt}`,
    ],
    ...listed('suspects', isConfirmed ? [] : suspectsOf(diagnosis)),
    ...listed(
      'evidence',
      evidence
        .slice(quoted)
        .filter(({ topic }) => said === undefined || topic !== said)
        .map(({ text }) => `- ${text}`),
    ),
    ['affected', chain.map(({ name }) => name).join(', ')],
    ...listed(
      'to do',
      nextStep?.command ? [`${adviceText(nextStep)}:`, nextStep.command] : [advice],
    ),
  ];
};

const actionRow = (planned: Planned): Row => {
  const { time, action, target, needsApproval, approvalReason: why, diagnosis } = planned;
  const text = needsApproval ? `${target}, if you approve${why ? `: ${why}` : ''}` : target;
  return [time, { good: action }, text, diagnosis ? diagnosisDetails(diagnosis) : []];
};

/** An Incident about an InvariantSpec gets no action, so its message and its timeline say it all. */
const violationRow = ({ time, status }: Episode): Row => [
  time,
  { strong: 'incident' },
  status?.message ?? '',
  listed(
    'timeline',
    (status?.timeline ?? []).map((each) => `${each.time.slice(11, 19)} ${each.values}`),
  ),
];

/** Findings are printed below it. */
const headline = ({ target, spec, status }: Episode, summary: string): string => {
  const [first] = status?.evidence ?? [];
  if (first?.type === 'Concurrency' && status?.concurrency) return target;
  const isOwn = first?.summary === summary && first.workload === spec.subject.workload.name;
  return `${target}: ${(isOwn && first.fact) || summary}`;
};

const episodeRows = (episode: Episode, { actions, blocked }: Report): readonly Row[] => {
  const { time, name, target, spec, status, resolvedTime } = episode;
  const { cause, diagnosis, evidence, reason, message = '' } = status ?? {};
  const isOwn = ({ incident }: Planned): boolean => incident === name;
  const symptom = diagnosis && spec.since !== undefined ? evidence?.[0] : undefined;
  const summary = symptom?.summary ?? cause?.summary ?? message;
  const why = message === summary ? 'no step was due yet' : `${reason}: ${message}`;
  const isPlanned = actions.some(isOwn) || blocked.some(isOwn);
  // The diagnosis of an action is shown with the action.
  const isShown = actions.some((each) => isOwn(each) && each.diagnosis !== undefined);
  const details: readonly Detail[] = [
    ...(diagnosis === undefined || isShown ? [] : diagnosisDetails(diagnosis, symptom?.topic)),
    ['no action', isPlanned || status === undefined ? '' : why],
  ];
  const findings = status?.concurrency ?? [];
  const text = headline(episode, summary);
  const opened: Row = status?.timeline
    ? violationRow(episode)
    : [time, { strong: 'incident' }, text, details, findings];
  return resolvedTime === undefined
    ? [opened]
    : [opened, [resolvedTime, { faint: 'over' }, target]];
};

const blockedRow = ({ time, lastTime, action, target, guard, reason, message }: Blocked): Row => {
  const by = guard === null ? '' : ` by the guard ${guard}`;
  const lasting = lastTime === time ? '' : ` for ${between(time, lastTime)}`;
  return [
    time,
    { warn: 'blocked' },
    `${action} of ${target}${by}${lasting} (${reason}): ${message}`,
  ];
};

const differenceRows = (difference: Difference): readonly Row[] => {
  const { action, target, time, timeBefore, needsApproval } = difference;
  const what = `${action} of ${target}`;
  if (time === null) return [[timeBefore ?? '', { bad: 'no longer' }, what]];
  if (timeBefore === null) return [[time, { good: 'new' }, what]];
  const head = time < timeBefore ? 'sooner' : 'later';
  const moved: Row = [time, { warn: head }, `${what}, by ${between(time, timeBefore)}`];
  const asked: Row = [time, { warn: needsApproval ? 'asked' : 'unasked' }, what];
  return [...(time === timeBefore ? [] : [moved]), ...(needsApproval === undefined ? [] : [asked])];
};

const detailHead = (label: string): readonly Span[] => [
  ' '.repeat(12),
  { faint: label.toLowerCase() },
];

const printRows = (page: Page, rows: readonly Row[]): void => {
  const inOrder = rows.toSorted(([a], [b]) => Date.parse(a) - Date.parse(b));
  for (const [day, own] of Map.groupBy(inOrder, ([time]) => time.slice(0, 10))) {
    page.line();
    page.line({ faint: day });
    for (const [time, head, text, details = [], findings = []] of own) {
      page.beside(MARGIN, [`  ${time.slice(11, 19)}  `, head], text);
      for (const [faint, detail] of details.filter(([, each]) => each !== ''))
        page.beside(MARGIN, detailHead(faint), detail);
      printFindings(page, findings, { margin: MARGIN, headOf: detailHead });
      if (findings.length > 0) page.line();
    }
  }
};

/** Prints what would have happened, and when. */
export const printTimeline = (page: Page, report: Report): void => {
  const { recording, incidents, actions, blocked } = report;
  const { from, to, traces, metrics, logs } = recording;
  page.line({ strong: `In ${between(from, to)} this policy ${acted(actions)}` }, tally(report));
  page.beside(0, [], {
    faint: `From ${moment(from)} UTC: ${countedWithCommas(traces, 'span')}, ${countedWithCommas(metrics, 'data point')}, ${countedWithCommas(logs, 'log record')}.`,
  });
  printRows(page, [
    ...incidents.flatMap((each) => episodeRows(each, report)),
    ...blocked.map(blockedRow),
    ...actions.map(actionRow),
  ]);
};

/** Prints that, the differences from another version of the policy, and what could not be checked. */
export const printReport = (page: Page, report: Report): void => {
  const { actions, blocked, against, notes } = report;
  printTimeline(page, report);
  if (against !== undefined) {
    const same = against.differences.length === 0 ? ' No action differs.' : ' With this one:';
    page.line();
    page.line({ strong: `The other version ${acted(against.actions)}` }, tally(against), same);
    printRows(page, against.differences.flatMap(differenceRows));
  }
  const guards = new Map(
    [...blocked, ...actions].flatMap(({ notJudged }) => Object.entries(notJudged)),
  );
  const caveats = [
    ...[...guards].map(([id, why]) => `Guard ${id}: not evaluated: ${why}`),
    ...notes,
  ];
  if (caveats.length > 0) page.line();
  for (const caveat of caveats) page.beside(2, [{ warn: '! ' }], caveat);
};
