// SPDX-License-Identifier: Apache-2.0
/** What a container does besides holding memory, and how that differs from what it did before. */

import { z } from 'zod';
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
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

/** A missing value is unknown. */
export const workSchema = z.object({
  cores: z.number().optional(),
  requestsPerSecond: z.number().optional(),
  /** The median duration of the pod's requests. */
  latencyMs: z.number().optional(),
});
export type Work = z.output<typeof workSchema>;

const coresOf = (use: Use, facts: ContainerFacts, nowMs: UnixMs): number | undefined => {
  const { pod, container } = facts.ref;
  const counter = { entity: containerEntity(pod.uid, container), quantity: 'container.cpu.time' };
  const rate = use(MetricView).rate(counter, { fromMs: nowMs - WINDOW_MS, toMs: nowMs });
  if (rate.known) return rate.perSecond;
  return podLevels({ use, containers: [facts] }, 'container.cpu.usage', nowMs).find(
    (each) => each.container === container,
  )?.value;
};

/** Reads the work of the last minute. */
export const readWork = (use: Use, facts: ContainerFacts, nowMs: UnixMs): Work => {
  const cores = coresOf(use, facts, nowMs);
  const account = use(RequestLedger).find(facts.ref.pod.uid);
  if (!account) return { cores };
  const window = { fromMs: nowMs - WINDOW_MS, toMs: nowMs };
  const recent = servedBy([account], window);
  // A rare scrape may have reported little of the last minute yet.
  const served =
    recent && recent.requests >= MIN_REQUESTS
      ? recent
      : servedBy([account], { fromMs: nowMs - 2 * WINDOW_MS, toMs: nowMs });
  if (served === null) return { cores };
  const { requests, duration } = served;
  const heard = { fromMs: facts.podCreatedAtMs, untilMs: nowMs };
  return {
    cores,
    requestsPerSecond: observedRate([account], window, heard).perSecond ?? undefined,
    latencyMs: requests >= MIN_REQUESTS ? (duration.p50 ?? undefined) : undefined,
  };
};

/** The medians, which a start-up or a short job does not move. */
export const usualWork = (samples: readonly Work[]): Work => {
  const usual = (name: keyof Work): number | undefined => {
    const values = samples.flatMap((each) => each[name] ?? []);
    return values.length === 0 ? undefined : median(Float64Array.from(values));
  };
  return {
    cores: usual('cores'),
    requestsPerSecond: usual('requestsPerSecond'),
    latencyMs: usual('latencyMs'),
  };
};

/** A value has risen if it exceeds the former one by a factor, and by an amount that matters. */
const RISES = {
  busier: { factor: 2, least: 0.1 },
  muchBusier: { factor: 3, least: 0.25 },
  slower: { factor: 3, least: 50 },
} as const;
/** With more traffic than this, requests may simply queue. */
const SAME_TRAFFIC = 1.25;
/** A pod with less than this share of some work has next to none. */
const RESTING_SHARE = 0.25;

const hasRisen = (kind: keyof typeof RISES, before = Number.NaN, now = Number.NaN): boolean =>
  now > Math.max(RISES[kind].factor * before, before + RISES[kind].least);

/** How a pod works worse than before, beyond what more traffic explains. */
export interface Strain {
  readonly isBusier: boolean;
  readonly isMuchBusier: boolean;
  readonly isSlower: boolean;
}

export const strainOf = (before: Work, now: Work): Strain => {
  const [former = 0, present = 0] = [before.requestsPerSecond, now.requestsPerSecond];
  const traffic = present > former ? present / former : 1;
  const cores = (now.cores ?? Number.NaN) / traffic;
  return {
    isBusier: hasRisen('busier', before.cores, cores),
    isMuchBusier: hasRisen('muchBusier', before.cores, cores),
    isSlower: traffic <= SAME_TRAFFIC && hasRisen('slower', before.latencyMs, now.latencyMs),
  };
};

/** Returns whether a pod has next to none of its former work, and another pod has it. */
export const hasLostWork = (before: Work, now: Work, other: Work): boolean => {
  const name =
    before.requestsPerSecond && now.requestsPerSecond !== undefined ? 'requestsPerSecond' : 'cores';
  const elsewhere = Math.min(before[name] ?? 0, other[name] ?? 0);
  return (now[name] ?? Number.NaN) < RESTING_SHARE * elsewhere;
};
