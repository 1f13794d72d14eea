// SPDX-License-Identifier: Apache-2.0
import type { ShortForm } from '../control/incidents/text/short-form.ts';
import { labeledLines } from '../control/incidents/text/summary.ts';
import type { Page } from './page.ts';

/** Prints the four lines of an Incident, with the labels before the column `margin`. */
export const printSummary = (page: Page, summary: ShortForm, margin: number, indent = ''): void => {
  for (const [label, text] of labeledLines(summary)) {
    page.beside(margin, [indent, { strong: label }], text);
    if (label !== 'Cause') continue;
    if (summary.error) page.beside(margin, [indent, { strong: 'Error' }], summary.error);
    if (summary.log) page.beside(margin, [indent, { strong: 'Log' }], summary.log);
  }
  // A command is not wrapped, so that it can be copied.
  for (const command of summary.commands) page.line(' '.repeat(margin), command);
};
