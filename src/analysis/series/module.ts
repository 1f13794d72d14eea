// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { Triggers } from '../triggers/triggers.ts';
import { WorkloadSeries } from './workload-series.ts';

/** Keeps the recent history of each workload for the console's plots. */
export const series: Module = {
  start: (use) => {
    const { detectors } = use(Triggers);
    const store = new WorkloadSeries(use);
    return {
      bind: (bindings) =>
        store.select(
          bindings
            .filter(({ detector }) => detectors.get(detector)?.needs.includes('traces'))
            .map(({ containers }) => containers),
        ),
      evidence: (evidence, nowMs) => store.note(evidence, nowMs),
      expire: (nowMs) => store.sample(nowMs),
      queries: {
        series: (query) => ({ kind: query.kind, series: store.read(query, query.nowMs) }),
      },
    };
  },
};
