// SPDX-License-Identifier: Apache-2.0
/** What a container does besides holding memory, and how that differs from what it did before. */

import { z } from 'zod';
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import { HEAP_RUNTIMES, type HeapRuntime } from '../../base/domain/cluster/heap-ceiling.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { median } from '../../theory/series/quantile.ts';
import type { Use } from '../core/stores.ts';
import { containerEntity } from '../metrics/entity.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { podLevels } from '../metrics/pod-levels.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { observedRate } from '../requests/observed-rate.ts';
import { servedBy } from '../requests/read-ledger.ts';

const WINDOW_MS = 60_000;
/** The median of fewer requests is chance. */
const MIN_REQUESTS = 5;
/** So are fewer errors. */
const MIN_ERRORS = 3;

/** A missing value is unknown. */
export const workSchema = z.object({
  cores: z.number().optional(),
  requestsPerSecond: z.number().optional(),
  /** The median duration of the pod's requests. */
  latencyMs: z.number().optional(),
  errorShare: z.number().optional(),
  /** The fraction of the heap that survived the last collection. */
  heapShare: z.number().optional(),
});
export type Work = z.output<typeof workSchema>;

const coresOf = (use: Use, facts: ContainerFacts, nowMs: UnixMs): number | undefined => {
  const { pod, container } = facts.ref;
  const counter = { entity: containerEntity(pod.uid, container), quantity: 'container.cpu.time' };
  for (const windowMs of [WINDOW_MS, 2 * WINDOW_MS]) {
    const rate = use(MetricView).rate(counter, { fromMs: nowMs - windowMs, toMs: nowMs });
    if (rate.known) return rate.perSecond;
  }
  return podLevels({ use, containers: [facts] }, 'container.cpu.usage', nowMs).find(
    (each) => each.container === container,
  )?.value;
};

/** A gauge that shows how full a heap is. */
export interface HeapGauge {
  readonly name: string;
  /** Missing: the sum of all pools. */
  readonly pool?: string;
  /** It includes the garbage that has survived a young collection, or all of it. */
  readonly garbage?: 'Promoted' | 'All';
}

/**
 * G1 cleans its old generation long before that is full, so only a leak fills it. While it finds nothing to free there,
 * Micrometer and older JDKs do not renew their gauge of what has survived.
 */
const OLD_GENERATION: HeapGauge = {
  name: 'jvm.memory.used',
  pool: 'G1 Old Gen',
  garbage: 'Promoted',
};

/** Returns the gauges of a container's heap, the most exact first. A JVM reports the size of its heap, so it need not declare it. */
export const heapGaugesOf = ({ heapCeiling }: ContainerFacts): readonly HeapGauge[] => {
  const runtime: HeapRuntime = HEAP_RUNTIMES[heapCeiling?.setting ?? '-Xmx'];
  const { heapGauge: name, includesGarbage } = runtime;
  if (name === undefined) return [];
  const own: HeapGauge = { name, ...(includesGarbage && { garbage: 'All' }) };
  return runtime === HEAP_RUNTIMES['-Xmx'] ? [own, OLD_GENERATION] : [own];
};

/** Reads the newest sample of a run's heap. */
export const readHeap = (use: Use, facts: ContainerFacts, gauge: HeapGauge, nowMs: UnixMs) => {
  const { heapCeiling, startedAtMs } = facts;
  // Some collectors report zeros between two cycles.
  const poolsOf = (name: string) =>
    podLevels({ use, containers: [facts] }, name, nowMs)
      .filter(({ attributes }) => attributes.get('jvm.memory.type') !== 'non_heap')
      .filter(({ timeMs, value }) => value > 0 && timeMs >= (startedAtMs ?? Infinity));
  const pools = poolsOf(gauge.name).filter(
    ({ attributes }) => !gauge.pool || attributes.get('jvm.memory.pool.name') === gauge.pool,
  );
  if (pools.length === 0) return undefined;
  // What survives must fit into the old generation, which is the largest pool. The limits of ZGC's pools overlap.
  const limits = poolsOf('jvm.memory.limit').map(({ value }) => value);
  const sizeBytes = limits.length > 0 ? Math.max(...limits) : heapCeiling?.bytes;
  if (sizeBytes === undefined) return undefined;
  const timeMs = Math.max(...pools.map((each) => each.timeMs));
  const bytes = pools.reduce((sum, { value }) => sum + value, 0);
  return { timeMs, bytes, sizeBytes };
};

/** Reads the work of the last minute. */
export const readWork = (use: Use, facts: ContainerFacts, nowMs: UnixMs): Work => {
  const shares = heapGaugesOf(facts)
    .flatMap((gauge) => readHeap(use, facts, gauge, nowMs) ?? [])
    .map(({ bytes, sizeBytes }) => bytes / sizeBytes);
  const heapShare = shares.length > 0 ? Math.max(...shares) : undefined;
  const own = { cores: coresOf(use, facts, nowMs), heapShare };
  const account = use(RequestLedger).find(facts.ref.pod.uid);
  if (!account) return own;
  const window = { fromMs: nowMs - WINDOW_MS, toMs: nowMs };
  const recent = servedBy([account], window);
  // A rare scrape may have reported little of the last minute yet.
  const served =
    recent && recent.requests >= MIN_REQUESTS
      ? recent
      : servedBy([account], { fromMs: nowMs - 2 * WINDOW_MS, toMs: nowMs });
  if (served === null) return own;
  const { requests, errors, duration } = served;
  const heard = { fromMs: facts.podCreatedAtMs, untilMs: nowMs };
  return {
    ...own,
    errorShare: errors === null ? undefined : errors < MIN_ERRORS ? 0 : errors / requests,
    requestsPerSecond: observedRate([account], window, heard).perSecond ?? undefined,
    latencyMs: requests >= MIN_REQUESTS ? (duration.p50 ?? undefined) : undefined,
  };
};

/** The medians, which a start-up or a short job does not move. The last sample may already be from the plateau. */
export const usualWork = (samples: readonly Work[]): Work =>
  Object.fromEntries(
    workSchema.keyof().options.flatMap((name) => {
      const values = samples.flatMap((each) => each[name] ?? []);
      if (values.length > 1) values.pop();
      return values.length === 0 ? [] : [[name, median(Float64Array.from(values))]];
    }),
  );

/** A value has risen if it exceeds the former one by a factor, and by an amount that matters. */
const RISES = {
  busier: { factor: 2, least: 0.1 },
  muchBusier: { factor: 3, least: 0.25 },
  slower: { factor: 3, least: 50 },
  failing: { factor: 3, least: 0.05 },
} as const;
/** Up to this factor, traffic or CPU use is the same. With more traffic, requests may simply queue. */
const SAME = 1.25;
/** A pod with less than this share of some work has next to none. */
const RESTING_SHARE = 0.25;

const hasRisen = (kind: keyof typeof RISES, before = Number.NaN, now = Number.NaN): boolean =>
  now > Math.max(RISES[kind].factor * before, before + RISES[kind].least);

/** How a pod works worse than before, beyond what more traffic explains. */
export const strainOf = (before: Work, now: Work) => {
  const [former = 0, present = 0] = [before.requestsPerSecond, now.requestsPerSecond];
  const traffic = present > former ? present / former : 1;
  const cores = (now.cores ?? Number.NaN) / traffic;
  // The count of a minute varies by chance.
  const isSame = present - 2 * Math.sqrt((1_000 * present) / WINDOW_MS) <= SAME * former;
  const isSlower = isSame && hasRisen('slower', before.latencyMs, now.latencyMs);
  return {
    isBusier: hasRisen('busier', before.cores, cores),
    isMuchBusier: hasRisen('muchBusier', before.cores, cores),
    isSlower,
    isFailing: isSame && hasRisen('failing', before.errorShare, now.errorShare),
    /** Collecting garbage takes CPU time, and waiting for a backend does not. */
    isWaiting: isSlower && cores <= SAME * (before.cores ?? Number.NaN),
  };
};

/** Returns whether a pod has next to none of its former work, and another pod has it. */
export const hasLostWork = (before: Work, now: Work, other: Work): boolean => {
  const name =
    before.requestsPerSecond && now.requestsPerSecond !== undefined ? 'requestsPerSecond' : 'cores';
  const elsewhere = Math.min(before[name] ?? 0, other[name] ?? 0);
  return (now[name] ?? Number.NaN) < RESTING_SHARE * elsewhere;
};
