// SPDX-License-Identifier: Apache-2.0

import type { CaseRequest } from '../../control/investigator/case-file/case-file.ts';
import type { Cluster } from '../cluster.ts';
import { completeIncident } from '../explain/read-incident.ts';
import { readCaseFile } from '../read-case-file.ts';
import { objectSaid } from '../said.ts';
import type { Subcommand } from '../subcommand.ts';
import { findWorkload, workloadNames } from '../workload.ts';

const requestOf = async (cluster: Cluster, said: string): Promise<CaseRequest> => {
  const [, incident] = /^(?:inc|incidents?)\/(.+)/.exec(said) ?? [];
  if (incident !== undefined) return { incident };
  const { type, object } = await findWorkload(cluster, said);
  return { workload: { kind: type.kind, name: object.metadata.name } };
};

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
  run: async (asked) => {
    const cluster = await asked.cluster();
    const request = await requestOf(cluster, objectSaid(asked.args));
    const quotes = asked.options['quotes'] !== false;
    const file = await readCaseFile(cluster, { ...request, quotes }, asked.now);
    const model = asked.options['request'];
    if (typeof model === 'string') {
      const { modelRequest } = await import('../../control/investigator/endpoint/request.ts');
      const body = modelRequest(file, model);
      return { data: body, print: (page) => page.line(JSON.stringify(body)) };
    }
    const { caseFileText } = await import('../../control/investigator/case-file/text.ts');
    return {
      data: file,
      print: (page) => {
        for (const line of caseFileText(file).split('\n')) page.line(line);
      },
    };
  },
  complete: async (asked) => [
    ...(await completeIncident(asked)),
    ...(await workloadNames(await asked.cluster())),
  ],
};
