// SPDX-License-Identifier: Apache-2.0
/** The messages between the main thread and the polling worker. Its port to the analysis is like the receiver's. */
import type { MessagePort } from 'node:worker_threads';
import type { ObservedChange } from '../../base/domain/diagnosis/change.ts';
import type {
  AlertReading,
  HistoryRequest,
  PollingStatus,
  WorkloadHistory,
} from '../../base/domain/telemetry/polled.ts';
import type { BackendCounts, ProxyBackend } from '../../base/domain/telemetry/proxy-counters.ts';
import type { QueueReading, WatchedQueue } from '../../base/domain/telemetry/queue.ts';
import type { ApiAddress } from '../../ingestion/prometheus/http-api.ts';
import type { SeriesFilter } from '../../ingestion/prometheus/source.ts';

/** What a polling worker is started with. */
export interface PollingWorkerData {
  readonly intervalMs: number;
  /** 0: proxies are not polled for `surge`. */
  readonly surgeIntervalMs: number;
  readonly prometheus: (ApiAddress & SeriesFilter) | null;
  readonly alertmanager: (ApiAddress & SeriesFilter) | null;
}

/** From the main thread to the polling worker. */
export type PollingCommand =
  /** Replaces the namespaces that are read. */
  | { readonly kind: 'namespaces'; readonly namespaces: readonly string[] }
  /** These namespaces have just had a deploy, so the proxies and the Secrets' series are read once more. */
  | { readonly kind: 'deployed'; readonly namespaces: readonly string[] }
  /** Answered with `queue-readings`. */
  | { readonly kind: 'queues'; readonly queues: readonly WatchedQueue[] }
  /** Replaces the backends that are polled for `surge`. Their counts come as `backend-counts`. */
  | { readonly kind: 'backends'; readonly backends: readonly ProxyBackend[] }
  /** Answered with `history` or `no-history`. */
  | { readonly kind: 'history'; readonly request: HistoryRequest }
  /** Replaces the port to the analysis worker; the port must be in the transfer list. */
  | { readonly kind: 'analysis'; readonly port: MessagePort };

/** From the polling worker to the main thread. */
export type PollingReport =
  | { readonly kind: 'status'; readonly status: Partial<PollingStatus> }
  | { readonly kind: 'queue-readings'; readonly readings: readonly QueueReading[] }
  | { readonly kind: 'backend-counts'; readonly counts: readonly BackendCounts[] }
  | { readonly kind: 'changes'; readonly changes: readonly ObservedChange[] }
  | { readonly kind: 'alerts'; readonly reading: AlertReading }
  | { readonly kind: 'history'; readonly workloadUid: string; readonly history: WorkloadHistory }
  | { readonly kind: 'no-history'; readonly workload: string; readonly error: string };
