// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

export const report: Subcommand = {
  name: 'report',
  summary: 'Show the track record of the last 90 days, and which modes and waivers it supports',
  examples: [
    ['Which fixes can we leave to Homeostat?', 'report -n shop'],
    ['All namespaces, for a review or a pull request', 'report -A -o markdown'],
  ],
  more: 'It changes nothing. The exit code is 1 if a part of the record could not be read.',
  hasMarkdown: true,
  run: async (asked) => (await import('../report/run.ts')).runReport(asked),
};
