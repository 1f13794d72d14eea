// SPDX-License-Identifier: Apache-2.0

import { workloadBehind } from '../../base/domain/diagnosis/fault.ts';
import type { Module } from '../core/module.ts';
import { SignalStore } from '../signals/signal-store.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { DiagnosisCache } from './diagnosis.ts';
import { flagsForLog } from './logged-changes.ts';
import { plain } from './suspect.ts';

/** Groups all evidence and changed signals into faults, and ranks their root causes. */
export const diagnosis: Module = {
  start: (use) => {
    const cache = new DiagnosisCache(use);
    return {
      stores: [cache],
      queries: {
        disturbances: ({ kind, nowMs }) => ({
          kind,
          disturbances: cache.at(nowMs),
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
            callees: [...((party && cache.calls.get(party)) ?? [])].map((each) =>
              plain({ ...each, workload: workloadBehind(each) }),
            ),
          };
        },
      },
    };
  },
};
