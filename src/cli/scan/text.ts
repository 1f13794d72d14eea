// SPDX-License-Identifier: Apache-2.0

import { objectText } from '../../base/domain/evidence/platform.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { countedWithCommas } from '../../base/domain/text/format.ts';
import { observationsOf } from '../../control/incidents/text/investigation.ts';
import type { ScanProblem, ScanReport } from '../../offline/scan/report.ts';
import type { Page } from '../page.ts';
import { printObservations } from '../summary.ts';

/** Of each list, without `-o wide`. */
const SHOWN = { problems: 3, titles: 12, others: 5, kinds: 12 } as const;
const MARGIN = 10;
const DAY_MS = 86_400_000;
const LEVELS: Readonly<Record<string, string>> = { AtRisk: 'At risk', Unknown: 'Possible' };

const ageOf = (time: string, { at }: ScanReport): string => {
  const ms = Math.max(1_000, Date.parse(at) - Date.parse(time));
  return ms < 2 * DAY_MS ? humanDuration(ms) : `${Math.floor(ms / DAY_MS)} days`;
};

const some = (names: readonly string[], limit: number): readonly string[] => [
  ...names.slice(0, limit),
  ...(names.length > limit ? [`and ${names.length - limit} more`] : []),
];

const printTitle = (page: Page, { impact: { level }, title }: ScanProblem): void => {
  const word = (LEVELS[level] ?? level).toUpperCase();
  page.beside(MARGIN, [level === 'Outage' ? { bad: word } : { warn: word }], { strong: title });
};

/** The workload's own log and probes are in other rows. */
const ofBackends = ({ investigation: found, workload: { kind, name } }: ScanProblem) => {
  if (found === undefined) return [];
  const others = <T extends { readonly workload: string }>(all: readonly T[]) =>
    all.filter(({ workload }) => workload !== `${kind}/${name}`);
  return observationsOf({
    ...found,
    errors: others(found.errors),
    workers: [],
    probes: others(found.probes),
    fullClaims: others(found.fullClaims),
    checked: others(found.checked).filter(({ result }) => result === 'Forbidden'),
  });
};

const printProblem = (
  page: Page,
  problem: ScanProblem,
  alike: readonly string[],
  report: ScanReport,
): void => {
  const { cause, doubt, impact, since, events, log, change, fix, inspect, ifInstalled } = problem;
  const row = (label: string, ...texts: readonly string[]): void => {
    for (const [index, text] of texts.entries())
      page.beside(MARGIN, index === 0 ? [{ faint: `  ${label}` }] : [], text);
  };
  page.line();
  printTitle(page, problem);
  row('Cause', doubt === undefined ? cause : `${cause}; not certain, because ${doubt}`);
  row('Events', ...events);
  for (const [index, line] of log.entries())
    page.beside(MARGIN + 2, [{ faint: `${(index === 0 ? '  Log' : '').padEnd(MARGIN)}|` }], line);
  printObservations(page, { faint: '  Backend' }, ofBackends(problem), MARGIN);
  row(
    'Impact',
    since < report.at ? `${impact.text}, for at least ${ageOf(since, report)}` : impact.text,
  );
  if (alike.length > 0) row('Affects', alike.join(', '));
  if (change)
    row(
      'Change',
      `${ageOf(change.at, report)} ago, ${change.text}; ${change.suspect ? 'this fits the fault' : 'it may be unrelated'}`,
    );
  row('Fix', fix.text);
  for (const command of fix.commands) page.command(MARGIN, [], command);
  if (fix.commands.length === 0) page.command(MARGIN, [{ faint: '  Check' }], inspect.command);
  page.beside(2, [], { faint: `Homeostat would ${ifInstalled.text}.` });
};

/** The first few are shown in full, and the others by their titles. What follows from a problem is named with it. */
const printProblems = (page: Page, report: ScanReport, isWide: boolean): void => {
  const faults = [
    ...Map.groupBy(report.problems, (each) => {
      if (isWide) return each;
      return each.reason === 'NodeLost' && !each.causedBy
        ? each.nodes[0]
        : objectText(each.causedBy ?? each.workload);
    }).values(),
  ] as [ScanProblem, ...ScanProblem[]][];
  const rest = isWide ? [] : faults.splice(SHOWN.problems);
  for (const [first, ...others] of faults) {
    const names = [
      ...new Set(
        [...others.map(({ workload }) => workload), ...(first.victims ?? [])].map(objectText),
      ),
    ];
    printProblem(page, first, isWide ? names : some(names, SHOWN.others), report);
  }
  if (rest.length === 0) return;
  page.line();
  page.line(`${rest.flat().length} more, which -o wide shows in full:`);
  for (const [first, ...others] of rest.slice(0, SHOWN.titles))
    printTitle(
      page,
      others.length > 0
        ? { ...first, title: `${first.title}, with ${others.length} affected` }
        : first,
    );
  if (rest.length > SHOWN.titles) page.line(`and ${rest.slice(SHOWN.titles).flat().length} more`);
};

const printVerdict = (
  page: Page,
  { verdict, problems, waiting, notes, unseen }: ScanReport,
  isLive: boolean,
): void => {
  const outages = problems.filter(({ impact }) => impact.level === 'Outage').length;
  const isUnread = unseen.some(({ what }) => what === 'pods');
  const again = isLive
    ? 'scan again in a minute, or with --after 0s'
    : 'if the files were saved later, give that time with --at';
  const text = {
    Problems: {
      bad: `${countedWithCommas(problems.length, 'problem')} found${outages > 0 ? ` (${countedWithCommas(outages, 'outage')})` : ''}.`,
    },
    NoProblems:
      notes.length > 0
        ? { warn: 'No workload fails, but check that what is listed above is intended.' }
        : { good: `No problems found${waiting.length > 0 ? ' so far' : ''}.` },
    Inconclusive: {
      warn: `Inconclusive: ${waiting.length > 0 && !isUnread ? again : 'too little could be seen'}.`,
    },
  };
  page.line();
  page.beside(0, [], text[verdict]);
};

/** @param context `null`: files were scanned */
export const printReport = (
  page: Page,
  report: ScanReport,
  { context, isWide }: { readonly context: string | null; readonly isWide: boolean },
): void => {
  const { scanned, waiting, notes, unseen, at } = report;
  const section = (title: string, lines: readonly string[], limit: number = SHOWN.others): void => {
    if (lines.length === 0) return;
    page.line();
    page.line({ strong: title });
    for (const line of isWide ? lines : some(lines, limit)) page.beside(4, ['  -'], line);
  };
  const scope = scanned.namespace === null ? 'all namespaces' : `namespace ${scanned.namespace}`;
  const where = context === null ? `as of ${at.replace(/\.\d+/, '')}` : `in ${scope} of ${context}`;
  page.beside(
    0,
    [],
    `Scanned ${countedWithCommas(scanned.workloads, 'workload')} and ${countedWithCommas(scanned.pods, 'pod')} ${where}.`,
  );
  printProblems(page, report, isWide);
  section(
    'Too early to tell',
    waiting.map(
      ({ workload, ready, desired, state }) =>
        `${objectText(workload)}${desired > 0 ? `, ${ready} of ${desired} Ready` : ''}: ${state}`,
    ),
  );
  for (const { what, names } of notes) section(`${what} (not counted as problems)`, names);
  const gaps = [...Map.groupBy(unseen, ({ why }) => why)].map(
    ([why, same]) =>
      `${some(
        same
          .map(({ what }) => what)
          .sort((a, b) => Number(a.includes('.')) - Number(b.includes('.'))),
        isWide ? Infinity : SHOWN.kinds,
      ).join(', ')}: ${why}`,
  );
  section(
    'Not seen',
    [
      ...gaps,
      'Secrets, and the certificates in them: never read',
      'failing or slow requests, leaks and deadlocks: these need the operator',
    ],
    SHOWN.titles,
  );
  printVerdict(page, report, context !== null);
};
