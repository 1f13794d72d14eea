// SPDX-License-Identifier: Apache-2.0
import { beganAtMs } from '../../../../base/domain/evidence.ts';
import { changesWorkload, type Plan } from '../../../../base/domain/healing.ts';
import type { ExecutionPorts } from '../executor-ports.ts';
import type { DeployFacts } from '../shared/deploy/facts.ts';

export const deployFacts = (
  ports: ExecutionPorts,
  { step, target: { workload }, incident, diagnosis }: Plan,
): DeployFacts | undefined => {
  if (ports.changes === undefined || !changesWorkload(step.action)) return undefined;
  const changes = ports.changes.of(workload, 0);
  const releasedMs = changes.findLast(
    ({ kind, operation }) => kind === 'Template' && operation !== 'Created',
  )?.atMs;
  const onsetMs = beganAtMs(diagnosis.evidence);
  const status = ports.inGit?.(workload.namespace, incident);
  return {
    changes,
    jobs: ports.changes.jobs.in(workload.namespace),
    migration: status?.deploy?.migration,
    suspects: status?.changes?.filter(({ suspect }) => suspect) ?? [],
    knowsConfigMaps:
      releasedMs !== undefined &&
      !ports.changes
        .unknown(workload, releasedMs, Math.max(releasedMs, onsetMs))
        .includes('ConfigMap'),
  };
};
