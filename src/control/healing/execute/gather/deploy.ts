// SPDX-License-Identifier: Apache-2.0
import { beganAtMs } from '../../../../base/domain/evidence.ts';
import { changesWorkload, type Plan } from '../../../../base/domain/healing.ts';
import type { ExecutionPorts } from '../executor-ports.ts';
import type { DeployFacts } from '../shared/deploy/halves.ts';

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
  return {
    changes,
    suspects:
      ports.inGit?.(workload.namespace, incident)?.changes?.filter(({ suspect }) => suspect) ?? [],
    knowsConfigMaps:
      releasedMs !== undefined &&
      !ports.changes
        .unknown(workload, releasedMs, Math.max(releasedMs, onsetMs))
        .includes('ConfigMap'),
  };
};
