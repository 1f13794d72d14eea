// SPDX-License-Identifier: Apache-2.0

import type { Module } from '../core/module.ts';
import { SignalStore } from '../signals/signal-store.ts';
import { Triggers } from '../triggers/triggers.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { DiagnosisCache } from './diagnosis.ts';
import { flagsForLog } from './logged-changes.ts';
import { type Situation, situationOf } from './situation.ts';
import { plain } from './suspect.ts';

/** Groups all evidence and changed signals into faults, and ranks their root causes. */
export const diagnosis: Module = {
  start: (use) => {
    const cache = new DiagnosisCache();
    let calls: Situation['calls'] = new Map();
    const read = (nowMs: number): Situation => {
      const situation = situationOf(use, nowMs);
      ({ calls } = situation);
      return situation;
    };
    return {
      queries: {
        disturbances: ({ kind, nowMs }) => ({
          kind,
          disturbances: cache.at(nowMs, use(Triggers).firing(), () => read(nowMs)),
        }),
        changes: ({ kind, workload, edits }) => {
          const [flows, known] = [use(SignalStore), use(WorkloadStore).open(workload.uid)];
          const isNew = JSON.stringify(known.edits ?? []) !== JSON.stringify(edits);
          known.edits = edits;
          if (isNew) cache.invalidate();
          const party = flows.parties.ofWorkload(workload);
          return {
            kind,
            isNew,
            flags: party ? flagsForLog(workload.namespace, flows.changes.of(party)) : [],
            callees: [...((party && calls.get(party)) ?? [])].map(plain),
          };
        },
      },
    };
  },
};
