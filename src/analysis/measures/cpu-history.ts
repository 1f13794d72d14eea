// SPDX-License-Identifier: Apache-2.0
/** The `cpu-history` query. Only the counter shows a process that has stopped, because a rate is rounded. */
import type { AnalysisQuery } from '../../base/domain/messages/analysis.ts';
import type { CpuHistory } from '../../base/domain/telemetry/telemetry.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { containerEntity } from '../metrics/entity.ts';
import type { MetricView } from '../metrics/metric-view.ts';

const quantity = 'container.cpu.time';
/** With its two partial buckets, a window holds a sample or two of the usual scrape intervals. */
const WINDOW_MS = 30_000;
const STEADY_WINDOWS = [1, 2, 3, 4, 5];
const BEFORE_MS = 180_000;

export const cpuHistory = (
  { podUids, sinceMs, nowMs }: AnalysisQuery<'cpu-history'>,
  pods: PodDirectory,
  view: MetricView,
): readonly CpuHistory[] =>
  podUids
    .flatMap((uid) => pods.containersOf(uid))
    .flatMap(({ ref: { pod, container } }) => {
      const entity = containerEntity(pod.uid, container);
      const seen = view.presence(entity, nowMs).find((each) => each.quantity === quantity);
      const usedMs = view.lastGrowth({ entity, quantity })?.toMs;
      if (!seen?.isFresh || usedMs === undefined) return [];
      const coresUntil = (toMs: number, ms: number): number | null => {
        const rate = view.rate({ entity, quantity }, { fromMs: toMs - ms, toMs });
        return rate.known ? rate.perSecond : null;
      };
      const earlier = STEADY_WINDOWS.flatMap(
        (back) => coresUntil(usedMs - back * WINDOW_MS, WINDOW_MS) ?? [],
      );
      return {
        podUid: pod.uid,
        container,
        seenMs: seen.newestMs,
        usedMs,
        wasSteady: earlier.length >= 2 && earlier.every((cores) => cores > 0),
        cores: {
          before: coresUntil(sinceMs, BEFORE_MS),
          now: coresUntil(seen.newestMs, WINDOW_MS) ?? 0,
        },
      };
    });
