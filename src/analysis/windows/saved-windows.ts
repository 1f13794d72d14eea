// SPDX-License-Identifier: Apache-2.0
/** The memory samples in the checkpoint: one line for each container. */
import { z } from 'zod';
import type { UnixMs } from '../../base/domain/clock.ts';
import { type ContainerFacts, containerKey } from '../../base/domain/entity.ts';
import { type PodDirectory, runStartMs } from '../core/pod-directory.ts';
import { amount, list, text, timeMs } from '../core/saved-schemas.ts';
import type { SavedState } from '../core/saved-state.ts';
import type { ContainerWindow } from './container-window.ts';
import { LiveContainer } from './live-view.ts';
import {
  MIN_SAVED_RESOLUTION_MS,
  REQUESTS,
  RestoredBuckets,
  saveBuckets,
} from './restored-buckets.ts';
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
});

const saveWindow = (facts: ContainerFacts, window: ContainerWindow, nowMs: UnixMs) => {
  if (nowMs > (window.restored?.untilMs ?? nowMs)) window.restored = null;
  const windows = [...window.specs].flatMap(([resolutionMs, windowBuckets]) => {
    if (resolutionMs < MIN_SAVED_RESOLUTION_MS) return [];
    const view = new LiveContainer({ facts, window }, { resolutionMs, windowBuckets });
    const gauges = [...window.gauges().keys()].map(
      (each) => [each, view.gauge(each)?.buckets] as const,
    );
    return [...gauges, [REQUESTS, view.requests()] as const].flatMap(([quantity, series]) =>
      series && series.count.length > 1 ? saveBuckets(quantity, series) : [],
    );
  });
  if (windows.length === 0) return undefined;
  const { pod, container } = facts.ref;
  return { podUid: pod.uid, container, startedMs: runStartMs(facts), windows };
};

export const savedWindows = (store: WindowStore, pods: PodDirectory): SavedState => ({
  kind: 'container',
  lines: (nowMs) =>
    [...store.windows].map(([key, window]) => {
      const [podUid = '', container = ''] = key.split('/');
      return {
        namespace: pods.facts(podUid, container)?.ref.pod.namespace ?? '',
        priority: 'samples',
        data: () => {
          const facts = pods.facts(podUid, container);
          return facts === null ? undefined : saveWindow(facts, window, nowMs);
        },
      };
    }),
  restore: (data, nowMs) => {
    const { podUid, container, startedMs, windows } = schema.parse(data);
    const facts = pods.facts(podUid, container);
    if (facts === null || runStartMs(facts) !== startedMs) return;
    const window = store.windowOf(containerKey(podUid, container), facts.ref.pod.namespace, nowMs);
    if (window !== null) window.restored = new RestoredBuckets(windows, window.specs);
  },
});
