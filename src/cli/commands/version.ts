// SPDX-License-Identifier: Apache-2.0
import { VERSION } from '../../base/version.ts';
import type { Subcommand } from '../subcommand.ts';

/** Prints the version of this program. */
export const version: Subcommand = {
  name: 'version',
  summary: 'Print the version of this program',
  examples: [['Print the version', 'version']],
  run: async () => ({ data: { version: VERSION }, print: (page) => page.line(VERSION) }),
};
