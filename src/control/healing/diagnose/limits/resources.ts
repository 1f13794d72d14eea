// SPDX-License-Identifier: Apache-2.0
/** What differs between a memory limit and a CPU limit: units, wording, and the usual increase. */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';

export type Resource = 'memory' | 'cpu';

/** `step` is one `unit` in bytes or cores, and a new limit is a whole number of them. `percent` is the usual increase. */
export const RESOURCES = {
  memory: { type: 'Memory', noun: 'memory', step: 2 ** 20, unit: 'Mi', percent: 100 },
  // CPU is raised by much more than memory. A throttled container does not show how much it needs, and has a backlog to
  // work off. And a limit that is too high does no harm, because unused CPU stays free for others.
  cpu: { type: 'Cpu', noun: 'CPU', step: 0.001, unit: 'm', percent: 300 },
} as const;

/** Counts whole MiB or millicores. The tiny addend keeps a floating-point error from losing a step. */
export const stepsIn = (resource: Resource, amount: number): number =>
  Math.floor(amount / RESOURCES[resource].step + 1e-6);

export const amountText = (resource: Resource, amount: number): string =>
  `${stepsIn(resource, amount)}${RESOURCES[resource].unit}`;

/** Returns the limit that is in force, or 0 if there is none. */
export const limitOf = (
  resource: Resource,
  container: PodFacts['containers'][number] | undefined,
): number => (resource === 'cpu' ? container?.cpuLimitCores : container?.memoryLimitBytes) ?? 0;
