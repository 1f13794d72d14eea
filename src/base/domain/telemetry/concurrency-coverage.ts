// SPDX-License-Identifier: Apache-2.0
/** What the telemetry of a workload offers to the concurrency detectors. Plain data: it crosses threads. */
import type { WorkloadRef } from '../cluster/entity.ts';

/**
 * What a workload's telemetry can contain:
 * - `sql`: statements that read or write
 * - `keys`: the values by which they select rows
 * - `commits`, `acquisitions`: spans for the end of a transaction, and for taking a connection from a pool
 * - `stableConventions`: the stable names for databases, with which SDKs send error codes
 * - `activeRequests`: the metric `http.server.active_requests`
 */
export type Sent =
  'sql' | 'keys' | 'commits' | 'acquisitions' | 'stableConventions' | 'activeRequests';

/** A row of `/telemetry/concurrency`. */
export interface ConcurrencyCoverage {
  readonly workload: WorkloadRef;
  /** API names of the detectors that watch it. */
  readonly detectors: readonly string[];
  /** `telemetry.sdk.language` of its pods. */
  readonly languages: readonly string[];
  readonly sent: readonly Sent[];
  /** The workload samples its spans: the spans say so, or its metrics count more requests. */
  readonly isSampledBySender: boolean;
  /** The workload sends more spans than the operator keeps. */
  readonly isSampledHere: boolean;
  /** How often its request and thread metrics arrive. `null` if they do not. */
  readonly metricIntervalMs: number | null;
  /** The most by which each pod's clock is ahead of its callers' clocks. Negative if it is behind. */
  readonly clocks: readonly { readonly pod: string; readonly offsetMs: number }[];
}
