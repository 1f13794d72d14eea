// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { Reports, requestsRow, sampleOf } from '../../../../src/analysis/demand/reports.ts';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';

it.each([[[0]], [[0, 0, 0, 0]], [[0, 2_500]], [[0, 1_200, 2_400, 3_600]]])(
  'counts all busy workers of a pod whose processes export at %j ms',
  (phases) => {
    const reports = new Reports();
    for (let ms = 0; ms < 40_000; ms += 100) {
      const nowMs = NOW_MS + ms;
      for (const phase of phases)
        if (ms % 5_000 === phase)
          reports.addPoint(nowMs - 5_000, nowMs, requestsRow(25, 5, false), nowMs);
      if (ms > 20_000) expect(sampleOf([reports], 3, nowMs)?.busiest).toBeCloseTo(phases.length);
    }
  },
);
