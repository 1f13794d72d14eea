// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

/** Shows an Incident with the chain from its cause to its victims. */
export const explain: Subcommand = {
  name: 'explain',
  args: '<incident> [name]',
  summary: "Show an incident's root cause, the affected services, and what to do",
  examples: [['Explain an incident', 'explain incident/stock-3f9a1c -n shop']],
  run: async (asked) => (await import('../explain/run.ts')).runExplain(asked),
  complete: async (asked) => (await import('../explain/read-incident.ts')).completeIncident(asked),
};
