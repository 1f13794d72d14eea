// SPDX-License-Identifier: Apache-2.0
/** Makes a case file with the caller's own permissions, for the plugin, MCP and the console. */
import type { UnixMs } from '../base/domain/runtime/clock.ts';
import type { CaseFile, CaseRequest } from '../control/investigator/case-file/case-file.ts';
import { type Cluster, expectNamespace } from './cluster.ts';
import { EXIT, Failure } from './exit.ts';

/** @throws Failure if there is no such Incident or workload, and ApiError if it cannot be read */
export const readCaseFile = async (
  cluster: Cluster,
  request: CaseRequest,
  nowMs: UnixMs,
): Promise<CaseFile> => {
  // Loaded only here, so that the other commands start quickly.
  const { apiReader } = await import('../control/investigator/case-file/reader.ts');
  const { gatherCase } = await import('../control/investigator/case-file/gather.ts');
  const { buildCaseFile } = await import('../control/investigator/case-file/build.ts');
  const { namespace } = cluster;
  const facts = await gatherCase(apiReader(cluster.transport), { ...request, namespace }, nowMs);
  if (facts !== undefined) return buildCaseFile(facts);
  await expectNamespace(cluster);
  throw new Failure(
    EXIT.finding,
    'incident' in request
      ? `incident ${request.incident} not found in ${namespace}: \`kubectl get incidents -A\` lists them`
      : `${request.workload.kind} ${request.workload.name} not found in ${namespace}`,
  );
};
