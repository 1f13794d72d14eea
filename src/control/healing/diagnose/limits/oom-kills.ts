// SPDX-License-Identifier: Apache-2.0
/** Lists the recent OOM kills of a container in all pods of its workload, with the memory that was measured before. */

import type {
  ResourceMetrics,
  ResourceSample,
} from '../../../../analysis/windows/resource-metrics.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';

/** A kill this long before a symptom began may have caused it. */
const KILL_LEAD_MS = 900_000;

export interface OomKill {
  readonly nodeName: string | null;
  readonly atMs: UnixMs;
  /** How long the container had run. Missing if the kubelet does not say. */
  readonly ranMs?: number | undefined;
  /** The last two readings of that run from metrics.k8s.io, oldest first. */
  readonly samples: readonly ResourceSample[];
}

interface Subject {
  readonly peers: readonly PodFacts[];
  readonly container: string;
  readonly sinceMs?: UnixMs;
}

export const oomKillsOf = (
  { peers, container, sinceMs = 0 }: Subject,
  metrics: ResourceMetrics,
): readonly OomKill[] =>
  peers.flatMap(({ uid, nodeName, containers }) => {
    const end = containers.find(({ name }) => name === container)?.lastTermination;
    if (end?.reason !== 'OOMKilled' || end.finishedAtMs < sinceMs - KILL_LEAD_MS) return [];
    const { finishedAtMs: atMs, ranMs } = end;
    const run = { fromMs: atMs - (ranMs ?? 0), toMs: atMs };
    return { nodeName, atMs, ranMs, samples: metrics.series(uid, container, run).slice(-2) };
  });
