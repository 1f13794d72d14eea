// SPDX-License-Identifier: Apache-2.0

import { containerKey } from '../../base/domain/cluster/entity.ts';
import type { Detector } from '../core/detector.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { OtlpSenders } from './otlp-senders.ts';
import { Triggers } from './triggers.ts';

/** Runs the detectors that policies name, and keeps their newest evidence. */
export const triggers: Module<{
  readonly detectors: readonly Detector[];
  readonly trustsSenders?: boolean;
}> = {
  start: (use, { detectors, trustsSenders }) => {
    const store = new Triggers(detectors, use);
    const senders = new OtlpSenders(use(PodDirectory), trustsSenders);
    use(RequestLedger).callers.onReport = (workloadUid, source, nowMs) =>
      senders.noteCall(workloadUid, source, nowMs);
    return {
      stores: [store, senders],
      admit: (batch) => {
        senders.beginBatch(batch.isPolled === true);
        return batch;
      },
      batch: ({ metrics = [] }, nowMs) => senders.notePoints(metrics, nowMs),
      senders: (ofSpans, nowMs) => {
        for (const { pod } of ofSpans) if (pod) senders.noteSpansOf(pod, nowMs);
      },
      expire: (nowMs) => senders.expire(nowMs),
      objects: (pods) => {
        const all = store.all();
        for (const { key } of pods.flatMap(({ ended }) => ended))
          for (const trigger of all) trigger.forget(key);
      },
      wantedAttributes: () => store.wantedAttributes,
      queries: {
        evidence: ({ kind, trigger, podUid, container }) => ({
          kind,
          evidence: store.find(trigger)?.newest(containerKey(podUid, container)) ?? null,
        }),
        symptom: ({ kind, trigger, workloadUid }) => ({
          kind,
          evidence: store.find(trigger)?.newest(workloadUid) ?? null,
        }),
      },
    };
  },
};
