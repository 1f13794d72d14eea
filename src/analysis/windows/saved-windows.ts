// SPDX-License-Identifier: Apache-2.0
/** The memory samples in the checkpoint: one line for each container. */
import { z } from 'zod';
import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { type PodDirectory, runStartMs } from '../core/pod-directory.ts';
import { amount, list, text, timeMs } from '../core/saved-schemas.ts';
import type { SavedLine, SavedState } from '../core/saved-state.ts';
import type { ContainerWindow } from './container-window.ts';
import { LiveContainer } from './live-view.ts';
import { ReadingHistory, SAVED_READINGS } from './resource-metrics.ts';
import { MIN_LIVE_SAMPLES, REQUESTS, RestoredBuckets, saveBuckets } from './restored-buckets.ts';
import type { WindowStore } from './window-store.ts';

const buckets = z.object({
  quantity: text,
  startMs: timeMs,
  stepMs: amount.min(1),
  columns: list(list(z.int().nullable()), 5),
});
const schema = z.object({
  podUid: text,
  container: text,
  startedMs: timeMs,
  windows: list(buckets, 64),
  readings: list(z.tuple([timeMs, amount]), SAVED_READINGS).optional(),
  fullAtMs: timeMs.optional(),
});

/** Of each namespace, so many containers that reach their limit within this time rank with the baselines. */
const GROWING = { containers: 100, withinMs: 7 * 86_400_000 } as const;

/** Finer windows fill again within minutes, so they are saved only for a container that may not last that long. */
const FINE = { belowMs: 60_000, fullWithinMs: 3_600_000 } as const;

const saveWindow = (facts: ContainerFacts, window: ContainerWindow, nowMs: UnixMs) => {
  if (nowMs > (window.restored?.untilMs ?? nowMs)) window.restored = null;
  const isFullSoon = (window.fullAtMs ?? Infinity) - nowMs < FINE.fullWithinMs;
  const live = [...window.specs].flatMap(([resolutionMs, windowBuckets]) => {
    if (resolutionMs < FINE.belowMs && !isFullSoon) return [];
    const view = new LiveContainer({ facts, window }, { resolutionMs, windowBuckets });
    const gauges = [...window.gauges().keys()].map((each) => {
      const gauge = view.gauge(each);
      return [each, gauge && gauge.samples >= MIN_LIVE_SAMPLES ? gauge.buckets : null] as const;
    });
    return [...gauges, [REQUESTS, view.requests()] as const].flatMap(([quantity, series]) =>
      series && series.count.length > 1 ? saveBuckets(quantity, series) : [],
    );
  });
  // In a rolling update, a replica passes its state on before it has samples of its own.
  const passedOn = window.restored?.saved((each) =>
    live.every(({ quantity }) => quantity !== each),
  );
  const windows = [...live, ...(passedOn ?? [])];
  if (windows.length === 0) return undefined;
  const { pod, container } = facts.ref;
  return {
    podUid: pod.uid,
    container,
    startedMs: runStartMs(facts),
    windows,
    readings: window.readings?.samples().map(({ timeMs, bytes }) => [timeMs, bytes]),
    fullAtMs: window.fullAtMs ?? undefined,
  };
};

/** Notes which containers grow: a large cluster's checkpoint has no room for the history of all. */
export const noteGrowth = (
  store: WindowStore,
  evidence: readonly Evidence[],
  nowMs: UnixMs,
): void => {
  for (const { subject, measures } of evidence) {
    const { ttoMedianTimeToOomMs: leftMs, slopeLowBytesPerSecond = 1 } = measures;
    if (leftMs === undefined) continue;
    const window = store.windows.get(containerKey(subject.pod.uid, subject.container));
    const isGrowing = slopeLowBytesPerSecond > 0 && leftMs < GROWING.withinMs;
    if (window) window.fullAtMs = isGrowing ? Math.round(nowMs + leftMs) : null;
  }
};

const linesOf = (store: WindowStore, pods: PodDirectory, nowMs: UnixMs): readonly SavedLine[] => {
  const counts = new Map<string, number>();
  return [...store.windows]
    .sort(([, a], [, b]) => (a.fullAtMs ?? Number.MAX_VALUE) - (b.fullAtMs ?? Number.MAX_VALUE))
    .map(([key, window]) => {
      const [podUid = '', container = ''] = key.split('/');
      const namespace = pods.facts(podUid, container)?.ref.pod.namespace ?? '';
      const rank = counts.get(namespace) ?? 0;
      counts.set(namespace, rank + 1);
      return {
        namespace,
        priority: window.fullAtMs !== null && rank < GROWING.containers ? 'baseline' : 'samples',
        data: () => {
          const facts = pods.facts(podUid, container);
          return facts === null ? undefined : saveWindow(facts, window, nowMs);
        },
      };
    });
};

export const savedWindows = (store: WindowStore, pods: PodDirectory): SavedState => ({
  kind: 'container',
  lines: (nowMs) => linesOf(store, pods, nowMs),
  restore: (data, nowMs) => {
    const { podUid, container, startedMs, windows, readings, fullAtMs } = schema.parse(data);
    const facts = pods.facts(podUid, container);
    if (facts === null || runStartMs(facts) !== startedMs) return;
    const window = store.windowOf(containerKey(podUid, container), facts.ref.pod.namespace, nowMs);
    if (window === null) return;
    window.restored = new RestoredBuckets(windows, window.specs);
    window.fullAtMs = fullAtMs ?? null;
    const past = readings?.flatMap(([timeMs, bytes]) => (timeMs <= nowMs ? { timeMs, bytes } : []));
    if (past) window.readings = new ReadingHistory(past);
  },
});
