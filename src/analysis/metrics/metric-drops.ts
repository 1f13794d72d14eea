// SPDX-License-Identifier: Apache-2.0
import type { EntityRefusal } from './entity.ts';

/** Why a point of a canonical series was not kept. */
export type MetricDrop =
  | EntityRefusal
  | 'future'
  | 'late'
  | 'before_start'
  | 'rival'
  /** The entity has as many series as one may have. */
  | 'cardinality'
  /** There are as many entities as there may be. */
  | 'capacity'
  | 'memory';

/** How many points were dropped, by reason; a missing reason is 0. */
export type MetricDrops = Partial<Record<MetricDrop, number>>;

/** Counts drops. */
export const addDrop = (drops: MetricDrops, reason: MetricDrop, count = 1): void => {
  drops[reason] = (drops[reason] ?? 0) + count;
};
