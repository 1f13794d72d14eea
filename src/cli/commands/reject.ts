// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

/** Says no to an action that waits for a person. */
export const reject: Subcommand = {
  name: 'reject',
  args: '<action>',
  summary: 'Reject a pending action',
  examples: [
    [
      'Reject an action, with a reason',
      'reject ask-first-5f2c9a7d10 -n shop --reason "not during the sale"',
    ],
  ],
  more: "Approval is not requested again for this pod, but it is for the pod's replacement.",
  options: [
    ['--request <id>', 'decide this request only, and fail if another one is pending'],
    ['--reason <text>', 'reason to record with the decision'],
  ],
  run: async (asked) => (await import('../decide.ts')).decide(asked, 'Reject'),
  complete: async (asked) => (await import('../decide.ts')).waitingNames(asked),
};
