// SPDX-License-Identifier: Apache-2.0
/** Where the telemetry behind the violation of an invariant may have come from. A rule may act on that violation. */

import { type Binding, isTelemetry } from '../../api/binding.ts';
import type { InvariantSpec } from '../../api/invariant-spec.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { COMPARED_MS, REQUEST_GROUPS, type Sources } from '../../base/domain/evidence/sources.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { orUnattributed, readSources } from '../gather/sources.ts';
import { boundBy, neededFor } from '../safety/evaluate-invariants.ts';
import type { StatusPorts } from './ports.ts';

/** @param isTemporal the invariant may remember a value for any time */
export const sourcesOfViolation = async (
  ports: Pick<StatusPorts, 'analysis' | 'clock'>,
  invariant: InvariantSpec,
  { namespace, uid }: WorkloadRef,
  isTemporal: boolean,
): Promise<Sources> => {
  const needed = neededFor([invariant]);
  const own = needed.has('requests') || needed.has('requestMinutes') ? [{ requests: {} }] : [];
  const bindings: readonly Partial<Binding>[] = [
    ...own,
    ...boundBy([invariant]).filter(isTelemetry),
  ];
  const beforeMs = ports.clock.wallMs() - durationMs(invariant.spec.for) - COMPARED_MS;
  const all = await Promise.all(
    bindings.map(async ({ kind, resourceName: name, metric, requests }) => {
      const read = await readSources(ports, {
        namespace,
        workloads: [kind && name ? { kind, name } : uid],
        groups: metric ? [] : REQUEST_GROUPS,
        metrics: metric ? [metric.name] : [],
        sinceMs: isTemporal ? 0 : beforeMs - durationMs((metric ?? requests)?.window ?? '0s'),
      });
      return orUnattributed(read);
    }),
  );
  return {
    isUnattributed: all.some((each) => each.isUnattributed),
    isPolled: all.some((each) => each.isPolled),
  };
};
