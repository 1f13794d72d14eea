// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

export const caseFile: Subcommand = {
  name: 'case-file',
  args: '<incident|workload> [name]',
  summary: 'Print the evidence and the possible fixes, for a language model or a colleague',
  examples: [
    ['Print the case file of an incident', 'case-file incident/stock-3f9a1c -n shop'],
    ['Start from a workload, with or without an incident', 'case-file deploy/web -n shop'],
  ],
  more: 'It has at most 24,000 characters, covers one namespace, and is read with your permissions. It quotes filtered log lines and the values of settings, and never a Secret.',
  options: [
    ['--no-quotes', 'read no logs, and leave out all quotes and the values of settings'],
    [
      '--request <model>',
      'print the exact body that would be sent to this model. The operator leaves out what it may not read: logs without `readPodLogs`, ConfigMaps without `rbac.configMaps`',
    ],
  ],
  run: async (asked) => (await import('../case-file/run.ts')).runCaseFile(asked),
  complete: async (asked) => [
    ...(await (await import('../explain/read-incident.ts')).completeIncident(asked)),
    ...(await (await import('../workload.ts')).workloadNames(await asked.cluster())),
  ],
};
