// SPDX-License-Identifier: Apache-2.0
/** The report for a terminal and as Markdown, from the same sections. */
import { harmText, type ModeAdvice, WAIVER_STATES } from '../../console/model/track-record.ts';
import { type Page, visible } from '../page.ts';
import type { Report } from './read.ts';

interface Table {
  readonly title: string;
  readonly names: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const tablesOf = (report: Report): readonly Table[] => {
  const table = <T extends { readonly namespace: string }>(
    title: string,
    rows: readonly T[],
    own: Readonly<Record<string, keyof T>>,
  ): Table => {
    const columns = report.namespace === null ? { Namespace: 'namespace' as const, ...own } : own;
    return {
      title,
      names: Object.keys(columns),
      rows: rows.map((row) => Object.values(columns).map((key) => String(row[key]))),
    };
  };
  const remedies = report.remedies.map((each) => ({ ...each, harm: harmText(each) }));
  const reasons = report.reasons.map((each) => ({
    ...each,
    waivable: each.isWaivable ? 'yes' : 'no',
  }));
  const live = remedies.filter(({ proposed, dryRuns }) => proposed > dryRuns);
  return [
    table('Incidents', report.namespaces, {
      Total: 'total',
      Healed: 'healed',
      'Gone by itself': 'goneByItself',
      'Fixed by someone': 'fixedBySomeone',
      Unknown: 'unknown',
      Open: 'open',
    }),
    table('Decisions', remedies, {
      Remedy: 'action',
      Proposed: 'proposed',
      Automatic: 'automatic',
      Approved: 'approved',
      Rejected: 'rejected',
      Expired: 'expired',
      Withdrawn: 'withdrawn',
      'Dry run': 'dryRuns',
    }),
    table('Results', live, {
      Remedy: 'action',
      Helped: 'helped',
      'Did not help': 'notHelped',
      Unknown: 'inconclusive',
      'Harm while waiting for approval': 'harm',
    }),
    table('Reasons to ask', reasons, {
      Reason: 'reason',
      Waivable: 'waivable',
      Actions: 'proposed',
      Waived: 'automatic',
      Approved: 'approved',
      Rejected: 'rejected',
      Helped: 'helped',
      'Did not help': 'notHelped',
      Unknown: 'inconclusive',
    }),
    table(
      'After a dry run',
      remedies.filter(({ dryRuns }) => dryRuns > 0),
      {
        Remedy: 'action',
        'Same fix by hand': 'sameFix',
        'Other fix': 'otherFix',
        'Gone by itself': 'noFix',
        Unknown: 'unknownFix',
      },
    ),
    table('Recurring problems', report.recurring, {
      Workload: 'workload',
      Occurrences: 'occurrences',
      Incidents: 'incidents',
    }),
  ].filter(({ rows }) => rows.length > 0);
};

const titleOf = ({ namespace, since, days }: Report): string =>
  `Track record of ${namespace ?? 'all namespaces'}${since === null ? '' : ` since ${since}`} (kept for ${days} days${namespace === null ? ', or until a namespace is deleted' : ''})`;

const adviceTitle = ({ policy, namespace }: ModeAdvice): string =>
  `Steps of ${policy}${namespace === null ? '' : ` in ${namespace}`}`;

const verdictsOf = ({ steps, waivers }: ModeAdvice): readonly string[] => [
  ...steps.map(
    ({ name, isReady, why }) => `${name} is ${isReady ? 'ready' : 'not ready'} for Auto: ${why}.`,
  ),
  ...waivers.map(
    ({ reason, steps: names, state, why }) =>
      `The waiver of ${reason} for ${names.join(' and ')} is ${WAIVER_STATES[state]}: ${why}.`,
  ),
];

export const printReport = (page: Page, report: Report): void => {
  page.line({ strong: titleOf(report) });
  page.beside(0, [], report.summary);
  if (report.faults) page.beside(0, [], report.faults);
  for (const each of report.missing) page.beside(0, [], { warn: `Could not read: ${each}` });
  for (const { title, names, rows } of tablesOf(report)) {
    page.line();
    page.line({ strong: title });
    page.table(
      names.map((name) => name.toUpperCase()),
      rows,
    );
  }
  for (const advice of report.advice) {
    page.line();
    page.line({ strong: adviceTitle(advice) });
    for (const each of verdictsOf(advice)) page.beside(2, ['-'], each);
    const edit = advice.waiverEdit ?? advice.edit;
    if (edit === null) continue;
    page.beside(0, [], edit.how);
    page.line();
    for (const line of edit.yaml.split('\n')) page.line({ good: line });
  }
};

const escaped = (text: string): string => visible(text).replaceAll(/[\\*_[\]<>|&~]/g, '\\$&');

const tableRow = (cells: readonly string[]): string => `| ${cells.map(escaped).join(' | ')} |`;

export const markdownOf = (report: Report): string =>
  [
    `# ${escaped(titleOf(report))}`,
    `${report.summary} ${report.faults}`.trim(),
    ...report.missing.map((each) => `**Could not read:** ${escaped(each)}`),
    ...tablesOf(report).flatMap(({ title, names, rows }) => [
      `## ${title}`,
      [names, names.map(() => '---'), ...rows].map(tableRow).join('\n'),
    ]),
    ...report.advice.flatMap((advice) => {
      const edit = advice.waiverEdit ?? advice.edit;
      return [
        `## ${escaped(adviceTitle(advice))}`,
        verdictsOf(advice)
          .map((each) => `- ${escaped(each)}`)
          .join('\n'),
        ...(edit ? [escaped(edit.how), `\`\`\`yaml\n${edit.yaml}\n\`\`\``] : []),
      ];
    }),
  ].join('\n\n');
