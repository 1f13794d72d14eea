// SPDX-License-Identifier: Apache-2.0

import { containerKey } from '../../base/domain/cluster/entity.ts';
import { addDrops } from '../core/drop-reason.ts';
import type { Module } from '../core/module.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { noteGrowth, savedWindows } from './saved-windows.ts';
import { type StoreLimits, WindowStore } from './window-store.ts';

/** Keeps the memory samples of containers, at the resolutions that triggers need. */
export const windows: Module<{ readonly limits?: StoreLimits }> = {
  start: (use, { limits }) => {
    const store = new WindowStore(use(PodDirectory), limits);
    return {
      stores: [store],
      objects: (pods) => {
        for (const pod of pods) store.apply(pod);
      },
      batch: (batch, nowMs, dropped) => addDrops(dropped, store.ingest(batch, nowMs)),
      evidence: (evidence, nowMs) => noteGrowth(store, evidence, nowMs),
      queries: {
        'restored-readings': ({ kind, podUid, container, quantity }) => {
          const { readings, restored } = store.windows.get(containerKey(podUid, container)) ?? {};
          const points = readings?.samples().map(({ timeMs, bytes }) => ({
            timeMs,
            independentBytes: bytes,
            telemetryBytes: restored?.at(quantity, timeMs) ?? null,
          }));
          return { kind, points: (restored && points) ?? [] };
        },
        interpolate: ({ kind, podUid, container, quantity, timesMs }) => {
          const series = store.gauge(podUid, container, quantity);
          return { kind, values: timesMs.map((timeMs) => series?.at(timeMs) ?? null) };
        },
        samples: ({ kind, podUid, container, sinceMs }) => ({
          kind,
          quantities: [...store.gauges(podUid, container)].flatMap(([quantity, series]) => {
            const since = series.since(sinceMs);
            return since === null ? [] : { quantity, ...since };
          }),
        }),
      },
      saved: savedWindows(store, use(PodDirectory)),
    };
  },
};
