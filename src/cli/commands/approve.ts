// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

/** Says yes to an action that waits for a person. */
export const approve: Subcommand = {
  name: 'approve',
  args: '<action>',
  summary: 'Approve a pending action',
  examples: [
    ['List pending approvals', 'status -A'],
    ['Approve an action', 'approve ask-first-5f2c9a7d10 -n shop'],
    [
      'Approve a repair, which deletes data',
      'approve quorumgroup/etcd -n db --request mzxw6ytboi2g',
    ],
    [
      'Record a reason with the approval',
      'approve ask-first-5f2c9a7d10 -n shop --reason "the sale is over"',
    ],
  ],
  more: 'Creates a HealingApproval in your name; permission to create one is permission to approve. A request that deletes data requires --request. For a request to roll a Helm release back, it shows a preview, asks, and runs your own helm with no more than the permissions of that namespace.',
  options: [
    ['--request <id>', 'decide this request only, and fail if another one is pending'],
    ['--reason <text>', 'reason to record with the decision'],
    ['--yes', 'for a Helm rollback: do not ask after the preview'],
    [
      '--hooks <run|skip>',
      'for a Helm rollback: run its hooks and Jobs, or skip its hooks, without asking',
    ],
    [
      '--force-conflicts',
      'for a Helm rollback: overwrite fields that others have set, without asking',
    ],
    [
      '--service-account <name>',
      'for a Helm rollback: run helm as this account, and not as a temporary one',
    ],
  ],
  run: async (asked) => (await import('../decide.ts')).decide(asked, 'Approve'),
  complete: async (asked) => (await import('../decide.ts')).waitingNames(asked),
};
