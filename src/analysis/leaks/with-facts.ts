// SPDX-License-Identifier: Apache-2.0
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { DetectorView } from '../core/view.ts';

/** Wraps a view so that the trend analysis sees modified container facts. */
export const withFacts = (
  view: DetectorView,
  change: (facts: ContainerFacts) => ContainerFacts,
): DetectorView => ({
  resolutionMs: view.resolutionMs,
  workload: view.workload,
  use: view.use,
  at: (resolutionMs) => withFacts(view.at(resolutionMs), change),
  containers: () =>
    view.containers().map((container) => ({
      facts: change(container.facts),
      unused: container.unused,
      gauge: (quantity) => container.gauge(quantity),
      newest: (quantity) => container.newest(quantity),
      requests: () => container.requests(),
    })),
});
