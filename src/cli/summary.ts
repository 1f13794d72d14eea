// SPDX-License-Identifier: Apache-2.0
import { labeledLines, type Summary } from '../control/incidents/text/summary.ts';
import type { Page } from './page.ts';

/** Prints the four lines of an Incident, with the labels before the column `margin`. */
export const printSummary = (page: Page, summary: Summary, margin: number, indent = ''): void => {
  for (const [label, text] of labeledLines(summary))
    page.beside(margin, [indent, { strong: label }], text);
  // A command is not wrapped, so that it can be copied.
  for (const command of summary.commands) page.line(' '.repeat(margin), command);
};
