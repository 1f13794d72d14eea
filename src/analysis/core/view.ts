// SPDX-License-Identifier: Apache-2.0
/**
 * The read side of knowledge: what a detector may see.
 *
 * A view is made for one `resolution` (a policy field); every array in it has one element per bucket
 * of that length. It is read only, holds no promise and no clock, and is valid only until the next
 * batch is applied: a detector reads it inside one call and keeps plain numbers, never the arrays.
 *
 * Example: a gauge sampled every 400 ms under `resolution: 2s` gives buckets of about five samples;
 * `p30[i]` is the 30th percentile of bucket `i`, a floor that a short peak cannot lift.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import type { ContainerFacts, WorkloadRef } from '../../base/domain/entity.ts';
import type { GaugeQuantity } from '../../base/domain/telemetry.ts';
import type { GaugeView } from './gauge-view.ts';
import type { Use } from './stores.ts';

/** One container: facts of the API server, and its series. */
export interface ContainerView {
  readonly facts: ContainerFacts;
  /** Why figures of its pod came and did not count, for people; missing: none was dropped. */
  readonly unused?: string | undefined;
  /** Returns the series of one quantity, or `null` when no sample of it was ever accepted. */
  gauge(quantity: GaugeQuantity): GaugeView | null;
  /**
   * Requests per bucket, aligned with the buckets of {@link gauge} of the same view by time;
   * `null`: this container reports none, which is not zero.
   */
  requests(): {
    readonly startMs: UnixMs;
    readonly stepMs: number;
    readonly count: Float64Array;
  } | null;
}

/** Everything a detector may see, at one resolution. */
export interface KnowledgeView {
  readonly resolutionMs: number;
  /** Missing: the containers belong to none. */
  readonly workload?: WorkloadRef | undefined;
  /** Returns the store of any module. */
  readonly use: Use;
  /** The containers of one workload that the trigger's policy selects: all its replicas together. */
  containers(): readonly ContainerView[];
  /** The same containers in the same order, at another resolution that the detector has asked for. */
  at(resolutionMs: number): KnowledgeView;
}
