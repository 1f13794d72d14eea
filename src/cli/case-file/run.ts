// SPDX-License-Identifier: Apache-2.0

import type { CaseRequest } from '../../control/investigator/case-file/case-file.ts';
import { caseFileText } from '../../control/investigator/case-file/text.ts';
import type { Cluster } from '../cluster.ts';
import { readCaseFile } from '../read-case-file.ts';
import { objectSaid } from '../said.ts';
import type { Subcommand } from '../subcommand.ts';
import { findWorkload } from '../workload.ts';

const requestOf = async (cluster: Cluster, said: string): Promise<CaseRequest> => {
  const [, incident] = /^(?:inc|incidents?)\/(.+)/.exec(said) ?? [];
  if (incident !== undefined) return { incident };
  const { type, object } = await findWorkload(cluster, said);
  return { workload: { kind: type.kind, name: object.metadata.name } };
};

export const runCaseFile: Subcommand['run'] = async (asked) => {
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
  return {
    data: file,
    print: (page) => {
      for (const line of caseFileText(file).split('\n')) page.line(line);
    },
  };
};
