// SPDX-License-Identifier: Apache-2.0
import type { GaugeView } from '../../../../src/analysis/core/gauge-view.ts';
import { type RecentMemory, samplesSince } from '../../../../src/analysis/leaks/pace.ts';

export const LIMIT = 1_000_000;

export const memoryOf = (gauge: GaugeView, changes: Partial<RecentMemory> = {}): RecentMemory => ({
  ...samplesSince(gauge.buckets, changes.startedAtMs ?? 0),
  gauge,
  quantity: 'container.memory.working_set',
  resident: null,
  startedAtMs: 0,
  limitBytes: LIMIT,
  nowMs: gauge.newestSampleMs + 10_000,
  neededMs: 180_000,
  isProven: false,
  hasLeaked: false,
  usualHighBytes: () => Number.NEGATIVE_INFINITY,
  ...changes,
});
