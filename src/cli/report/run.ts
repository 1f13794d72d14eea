// SPDX-License-Identifier: Apache-2.0

import { EXIT } from '../exit.ts';
import type { Subcommand } from '../subcommand.ts';
import { readReport } from './read.ts';
import { markdownOf, printReport } from './text.ts';

export const runReport: Subcommand['run'] = async (asked) => {
  const read = await readReport(asked);
  const { faults: _, ...data } = read;
  return {
    data,
    code: data.missing.length > 0 ? EXIT.finding : EXIT.fine,
    markdown: () => markdownOf(read),
    print: (page) => printReport(page, read),
  };
};
