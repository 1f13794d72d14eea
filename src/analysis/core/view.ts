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

import type { UnixMs } from '../../domain/clock.ts';
import type { ContainerFacts } from '../../domain/entity.ts';
import type { GaugeQuantity } from '../../domain/telemetry.ts';
import type { ContestedField } from '../concurrency/livelock/contested-fields.ts';
import type { ClockOffsets } from '../concurrency/observation/clock-offsets.ts';
import type { Observation } from '../concurrency/observation/observed.ts';
import type { Replica } from '../concurrency/stale-read/replica-lags.ts';
import type { Waits } from '../concurrency/waits/wait-store.ts';
import type { PolledView } from '../polled/polled-store.ts';
import type { Consumption } from '../queues/consumption.ts';
import type { CountedStep } from '../requests/read-ledger.ts';
import type { Slice } from '../requests/traffic/slices.ts';
import type { LogBook } from '../signals/logs/log-patterns.ts';
import type { Rollout } from '../workloads/templates.ts';
import type { GaugeView } from './gauge-view.ts';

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

/** The newest value of one series of a pod. */
export interface PodLevel {
  readonly podUid: string;
  /** Missing: the series names only the pod. */
  readonly container?: string;
  readonly attributes: ReadonlyMap<string, string>;
  readonly timeMs: UnixMs;
  readonly value: number;
}

/** What is known of a whole workload. Its calls are counted from the first question about them on. */
export interface WorkloadTelemetry {
  /** The same object until the next one; `null`: none was seen. */
  readonly rollout: Rollout | null;
  /** The templates of its log lines; `null`: none has come. */
  readonly logs: Readonly<LogBook> | null;
  /** The requests that it served in the last slices, by spans or by metrics, never by both. */
  served(nowMs: UnixMs): readonly Slice[];
  /** When the last of its pods that have begun to work is warm; 0: none has begun. */
  warmAtMs(nowMs: UnixMs): UnixMs;
  /** How many they were, in the last minutes. */
  counts(nowMs: UnixMs): readonly CountedStep[];
  /** Their rate by the last export of each pod's metric, which sampling cannot lower; 0 without a metric. */
  measuredPerSecond(nowMs: UnixMs): number;
  /** The statements that it sent to databases in the last slices. */
  statements(nowMs: UnixMs): readonly Slice[];
  /** The queues and topics that it usually consumes. */
  consumptions(nowMs: UnixMs): readonly Consumption[];
  /** Its requests with their steps. The detector must want `CONCURRENCY_ATTRIBUTES`. */
  concurrency(nowMs: UnixMs): Observation;
  /** What waits in all pods of its namespace. The detector must want `CONCURRENCY_ATTRIBUTES`. */
  waits(nowMs: UnixMs): Waits;
  /** Its fields in which one field manager has recently undone the write of another. */
  contestedFields(): readonly ContestedField[];
  /** What Prometheus and Alertmanager say of it, besides series. */
  readonly polled: PolledView;
  /** How the clocks of its pods differ, while its requests are observed. */
  readonly clocks: Pick<ClockOffsets, 'offsetMs' | 'skewMs'>;
  /** The database replicas whose lag its namespace may know. Each is the same object while it is reported. */
  replicas(nowMs: UnixMs): readonly Replica[];
  /** The fresh series of a canonical gauge, of the selected containers and their pods. */
  levels(quantity: string, nowMs: UnixMs): readonly PodLevel[];
}

/** Everything a detector may see, at one resolution. */
export interface KnowledgeView {
  readonly resolutionMs: number;
  /** Missing: the containers belong to none. */
  readonly workload?: WorkloadTelemetry | undefined;
  /** The containers of one workload that the trigger's policy selects: all its replicas together. */
  containers(): readonly ContainerView[];
  /** The same containers in the same order, at another resolution that the detector has asked for. */
  at(resolutionMs: number): KnowledgeView;
}
