// SPDX-License-Identifier: Apache-2.0

import { containerKey } from '../../base/domain/cluster/entity.ts';
import type { Detector } from '../core/detector.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { SignalStore } from '../signals/signal-store.ts';
import { SeriesSources } from './series-sources.ts';
import { Triggers } from './triggers.ts';

/** Runs the detectors that policies name, and keeps their newest evidence and the sources of its telemetry. */
export const triggers: Module<{ readonly detectors: readonly Detector[] }> = {
  start: (use, { detectors }) => {
    const store = new Triggers(detectors, use);
    const sources = new SeriesSources(use(PodDirectory), use(SignalStore).parties);
    use(RequestLedger).callers.witness = sources;
    return {
      stores: [store, sources],
      admit: (batch) => {
        sources.isBatchPolled = batch.isPolled === true;
        return batch;
      },
      batch: (batch, nowMs) => sources.noteBatch(batch, nowMs),
      senders: (senders, nowMs) => {
        for (const { claim } of senders) sources.noteSpans(claim, nowMs);
      },
      expire: (nowMs) => sources.expire(nowMs),
      saved: sources.saved,
      objects: (pods) => {
        for (const each of pods)
          if (each.kind === 'upsert' && each.containers[0]) sources.adopt(each.containers[0]);
        const all = store.all();
        for (const { key } of pods.flatMap(({ ended }) => ended))
          for (const trigger of all) trigger.forget(key);
      },
      wantedAttributes: () => store.wantedAttributes,
      queries: {
        sources: (query) => ({ kind: query.kind, ...sources.of(query) }),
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
