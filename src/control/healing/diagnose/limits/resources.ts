// SPDX-License-Identifier: Apache-2.0
/** What differs between memory and CPU. */
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';

export type Resource = 'memory' | 'cpu';

/** `step`: the unit of a new limit, in bytes or cores. `percent`: the usual increase. */
export const RESOURCES = {
  memory: { type: 'Memory', noun: 'memory', step: 2 ** 20, unit: 'Mi', percent: 100 },
  // Throttling hides how much is needed, a backlog has to be worked off, and unused CPU is not taken from anyone.
  cpu: { type: 'Cpu', noun: 'CPU', step: 0.001, unit: 'm', percent: 300 },
} as const;

/** Counts whole MiB or millicores. */
export const stepsIn = (resource: Resource, amount: number): number =>
  Math.floor(amount / RESOURCES[resource].step + 1e-6);

export const amountText = (resource: Resource, amount: number): string =>
  `${stepsIn(resource, amount)}${RESOURCES[resource].unit}`;

/** The limit that is in force; 0: none. */
export const limitOf = (
  resource: Resource,
  container: PodFacts['containers'][number] | undefined,
): number => (resource === 'cpu' ? container?.cpuLimitCores : container?.memoryLimitBytes) ?? 0;
