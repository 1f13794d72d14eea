// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

/** Shows what to revert in Git for an Incident about a bad release. */
export const fix: Subcommand = {
  name: 'fix',
  args: '<incident> [name]',
  summary: 'Show what to revert in Git for a bad release from Flux or Argo CD',
  examples: [['Which commit do I revert?', 'fix incident/web-3f9a1c -n shop']],
  more: 'It only prints: nothing is changed in the cluster or in Git.',
  run: async (asked) => (await import('../fix/run.ts')).runFix(asked),
  complete: async (asked) => (await import('../explain/read-incident.ts')).completeIncident(asked),
};
