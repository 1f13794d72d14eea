// SPDX-License-Identifier: Apache-2.0
/** The report for a terminal and as Markdown, from the same sections. */
import { harmText, type ModeAdvice } from '../../console/model/track-record.ts';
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
  `Track record of ${namespace ?? 'all namespaces'}${since === null ? '' : ` since ${since}`} (kept for ${days} days)`;

const adviceTitle = ({ policy, namespace }: ModeAdvice): string =>
  `Steps of ${policy}${namespace === null ? '' : ` in ${namespace}`}`;

const stepText = ({ name, isReady, why }: ModeAdvice['steps'][number]): string =>
  `${name} is ${isReady ? 'ready' : 'not ready'} for Auto: ${why}.`;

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
    for (const step of advice.steps) page.beside(2, ['-'], stepText(step));
    if (advice.edit === null) continue;
    page.beside(0, [], advice.edit.how);
    page.line();
    for (const line of advice.edit.yaml.split('\n')) page.line({ good: line });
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
    ...report.advice.flatMap((advice) => [
      `## ${escaped(adviceTitle(advice))}`,
      advice.steps.map((step) => `- ${escaped(stepText(step))}`).join('\n'),
      ...(advice.edit ? [escaped(advice.edit.how), `\`\`\`yaml\n${advice.edit.yaml}\n\`\`\``] : []),
    ]),
  ].join('\n\n');
