// SPDX-License-Identifier: Apache-2.0
/**
 * The recent levels of each service's metrics, and how far they have risen. Unlike signals, levels have no thresholds
 * and need no call graph. They rank suspects, and never establish a cause.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { Level, type Step } from '../../theory/series/level.ts';
import type { KnownService } from './services.ts';

/** What is measured, each with the value below which a change is noise. */
const FLOORS = {
  /** The mean duration of requests in ms, and the share of them that fail. */
  latency: 0.5,
  errors: 0.01,
  /** In cores, as a share of the limit or of the kernel's periods, and in bytes. */
  cpu: 0.01,
  throttled: 0.1,
  memory: 2 ** 24,
  /** Bytes, errors and TCP segments per second. */
  disk: 2 ** 20,
  networkErrors: 0.1,
  retransmits: 1,
  /** How much longer its callers' spans take than its own, in ms. */
  transit: 20,
} as const;

export type Gauge = keyof typeof FLOORS;

/** More requests use more of these. */
const LOAD_GAUGES: readonly Gauge[] = ['cpu', 'throttled', 'disk', 'retransmits'];
/** A mean of this many requests, or a share of this many failures, is as likely chance as not. */
const FEW_REQUESTS = 30;

/** A level that has risen. */
export interface RisenLevel extends Step {
  readonly service: KnownService;
  readonly gauge: Gauge;
  /** Of a level of requests: how many there are. */
  readonly perSecond: number;
}

const adjusted = (gauge: Gauge, step: Step, requests: Iterable<Level>): Step => {
  if (LOAD_GAUGES.includes(gauge)) {
    const growth = Math.max(0, ...[...requests].map((each) => each.growthAt(step.onsetMs)));
    return { ...step, height: step.height - growth };
  }
  if (gauge !== 'latency' && gauge !== 'errors') return step;
  const count = step.weight * (gauge === 'errors' ? step.value : 1);
  return { ...step, certainty: (step.certainty * count) / (count + FEW_REQUESTS) };
};

/** A service has one level for each canonical metric, over all its pods and routes. They expire with it. */
export class Levels {
  readonly #byService = new WeakMap<KnownService, Map<Gauge, Map<string, Level>>>();

  /** Finds or creates a level. @param metric a canonical name */
  of(service: KnownService, gauge: Gauge, metric = ''): Level {
    return (
      this.#byService.get(service)?.get(gauge)?.get(metric) ?? this.#add(service, gauge, metric)
    );
  }

  risen(service: KnownService, nowMs: UnixMs): readonly RisenLevel[] {
    const gauges = this.#byService.get(service);
    return [...(gauges ?? [])].flatMap(([gauge, levels]) =>
      [...levels.values()].flatMap((level) => {
        const step = level.step(nowMs);
        if (step === null) return [];
        const requests = gauges?.get('errors')?.values() ?? [];
        return { ...adjusted(gauge, step, requests), service, gauge, perSecond: level.perSecond };
      }),
    );
  }

  /** What the busiest request metric has counted since some time; `null`: nothing yet. */
  requestsSince(service: KnownService, sinceMs: UnixMs) {
    const [busiest] = [...(this.#byService.get(service)?.get('errors')?.values() ?? [])]
      .map((level) => ({ perSecond: level.perSecond, failedShare: level.meanAfter(sinceMs) }))
      .filter(({ failedShare }) => failedShare >= 0)
      .sort((a, b) => b.perSecond - a.perSecond);
    return busiest ?? null;
  }

  #add(service: KnownService, gauge: Gauge, metric: string): Level {
    const level = new Level(FLOORS[gauge]);
    const gauges = this.#byService.getOrInsert(service, new Map());
    gauges.getOrInsert(gauge, new Map()).set(metric, level);
    return level;
  }
}
