// SPDX-License-Identifier: Apache-2.0
/**
 * What a detector may read. A view has one resolution, and each of its arrays has one element per bucket. It is valid
 * only until the next batch: a detector may keep numbers from it, but never the arrays.
 *
 * Example: a gauge sampled every 400 ms under `resolution: 2s` gives buckets of about five samples. `p30[i]` is the
 * 30th percentile of bucket `i`, a baseline that a short peak cannot lift.
 */

import type { ContainerFacts, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GaugeQuantity } from '../../base/domain/telemetry/telemetry.ts';
import type { GaugeView } from './gauge-view.ts';
import type { Use } from './stores.ts';

/** A container's facts from the API server, and its series. */
export interface ContainerView {
  readonly facts: ContainerFacts;
  /** A message for users on why samples of the pod were dropped; missing: none were. */
  readonly unused?: string | undefined;
  /** `null`: no sample of the quantity was ever accepted. */
  gauge(quantity: GaugeQuantity): GaugeView | null;
  /** The newest sample of a quantity, however old. Unlike {@link gauge}, this builds no series. */
  newest(quantity: GaugeQuantity): number | undefined;
  /** Requests per bucket, aligned by time with {@link gauge}; `null`: none are reported, which is not zero. */
  requests(): {
    readonly startMs: UnixMs;
    readonly stepMs: number;
    readonly count: Float64Array;
  } | null;
}

export interface DetectorView {
  readonly resolutionMs: number;
  /** Missing: the containers belong to no workload. */
  readonly workload?: WorkloadRef | undefined;
  /** Returns the store of any module. */
  readonly use: Use;
  /** The containers of one workload that the trigger's policy selects: all its replicas together. */
  containers(): readonly ContainerView[];
  /** The same containers in the same order, at one of the detector's further resolutions. */
  at(resolutionMs: number): DetectorView;
}
