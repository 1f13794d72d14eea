// SPDX-License-Identifier: Apache-2.0

import type { ReplicaHold } from '../../api/replica-hold.ts';
import { workloadKey } from '../../base/domain/cluster/entity.ts';
import {
  hasValues,
  type Line,
  type SeriesQuery,
  timesOf,
} from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

const QUANTITIES = ['demand', 'forecast', 'replicas', 'wanted'] as const;
const SAMPLE_MS = 10_000;
/** Changes that are kept of each workload. A status changes about once a minute, so they cover six hours. */
const KEPT = 360;

/** A period in which a status did not change. */
interface Period {
  readonly fromMs: UnixMs;
  untilMs: UnixMs;
  /** In the order of {@link QUANTITIES}. */
  readonly values: readonly (number | undefined)[];
}

/** Demand, forecast and replicas over time, from the statuses of ReplicaHolds: so every replica has them. */
export class ScalingHistory {
  #periods = new Map<string, Period[]>();
  #sampledMs: UnixMs = 0;

  /** Notes the current statuses, and forgets workloads that are no longer scaled. */
  sample(holds: readonly ReplicaHold[], nowMs: UnixMs): void {
    if (Math.abs(nowMs - this.#sampledMs) < SAMPLE_MS) return;
    this.#sampledMs = nowMs;
    const next = new Map<string, Period[]>();
    for (const { metadata, spec, status } of holds) {
      const key = workloadKey({ ...spec.workload, namespace: metadata.namespace });
      if (status === undefined || next.has(key)) continue;
      const { demand, replicas, wanted } = status;
      const values = [demand?.present, demand?.expected, replicas, wanted];
      const periods = this.#periods.get(key) ?? [];
      const last = periods.at(-1);
      if (last !== undefined) last.untilMs = nowMs;
      if (!last?.values.every((value, index) => value === values[index]))
        periods.push({ fromMs: nowMs, untilMs: nowMs, values });
      if (periods.length > KEPT) periods.shift();
      next.set(key, periods);
    }
    this.#periods = next;
  }

  /** Returns the lines of a workload; none if no policy scales it. */
  read(query: SeriesQuery): readonly Line[] {
    const periods = this.#periods.get(workloadKey(query.workload)) ?? [];
    const found = timesOf(query).map((timeMs) =>
      periods.findLast(({ fromMs, untilMs }) => fromMs <= timeMs && timeMs < untilMs + SAMPLE_MS),
    );
    return QUANTITIES.map((quantity, index) => ({
      quantity,
      values: found.map((period) => period?.values[index] ?? null),
    })).filter(hasValues);
  }
}
