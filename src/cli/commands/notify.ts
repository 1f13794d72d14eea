// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_PLACE } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

/** Has the operator test its receivers. */
export const notify: Subcommand = {
  name: 'notify',
  summary: 'Have the operator send a sample to each notification receiver',
  examples: [
    ['Test every receiver', 'notify --test'],
    ['Test one receiver', 'notify --test --receiver on-call'],
  ],
  more: 'The sample ignores routing, so it may page someone; its PagerDuty alert is resolved at once. Each shard sends its own, at most one a minute to each receiver. You need permission to port-forward to the operator. The exit code is 1 unless every receiver accepts.',
  options: [
    ['--test', 'send the samples (required)'],
    ['--receiver <name>', 'only to this receiver'],
    [
      '--operator <place>',
      `namespace of the operator, or the loopback URL of its query port (default: ${DEFAULT_PLACE})`,
    ],
  ],
  run: async (asked) => (await import('../notify/run.ts')).runNotify(asked),
};
