// SPDX-License-Identifier: Apache-2.0
/**
 * The messages between the main thread and the analysis worker. The port to the receiver speaks
 * `monitor/otlp/server/port-messages.ts`.
 */

import type { MessagePort } from 'node:worker_threads';
import type { EngineCounters } from '../../analysis/engine.ts';
import type { SourceOptions } from '../../analysis/proxies/module.ts';
import type { DetectorFailure } from '../../analysis/triggers/bound-trigger.ts';
import type { StoreLimits } from '../../analysis/windows/window-store.ts';
import type { ObjectDelta, ServiceDelta } from '../../base/domain/cluster/entity.ts';
import type { OpenFault } from '../../base/domain/diagnosis/open-fault.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type {
  AnalysisAnswer,
  AnalysisQuery,
  Binding,
} from '../../base/domain/messages/analysis.ts';
import type { ResourceReading } from '../../base/domain/telemetry/telemetry.ts';
import type { SendersStatus, UnheardSource } from '../../base/domain/telemetry/unheard.ts';
import type { DeclaredOptions } from '../../ingestion/declared/declaration.ts';
import type { IngestQueueLimits } from '../../ingestion/ingest-queue.ts';
import type { NormaliserCounters } from '../../ingestion/otlp/semantics/normaliser-counters.ts';

/** What an analysis worker is started with. */
export interface AnalysisWorkerData {
  /** Limit of an OTLP body in bytes, before and after decompression. */
  readonly limitBytes: number;
  readonly declared?: DeclaredOptions | undefined;
  readonly queue: IngestQueueLimits;
  readonly store: StoreLimits;
  readonly sources?: SourceOptions | undefined;
  /**
   * One 64-bit counter: rows that entered a window of this worker. It outlives the worker, so that
   * what its death cost is known exactly.
   */
  readonly acknowledged: SharedArrayBuffer;
}

/** From the main thread to the analysis worker. */
export type AnalysisCommand =
  /** Always the first: everything known so far. Answered with `ready`. */
  | {
      readonly kind: 'start';
      readonly deltas: readonly ObjectDelta[];
      readonly services: readonly ServiceDelta[];
      readonly bindings: readonly Binding[];
      readonly faults: readonly OpenFault[];
    }
  | {
      readonly kind: 'objects';
      readonly deltas: readonly ObjectDelta[];
      readonly services: readonly ServiceDelta[];
    }
  | { readonly kind: 'observe'; readonly readings: readonly ResourceReading[] }
  | {
      readonly kind: 'bind';
      readonly bindings: readonly Binding[];
      readonly faults: readonly OpenFault[];
    }
  | { readonly kind: 'query'; readonly id: number; readonly query: AnalysisQuery }
  /** Replaces the port to the receiver; the port must be in the transfer list. */
  | { readonly kind: 'receiver'; readonly port: MessagePort }
  /** The same for the port to the polling worker. */
  | { readonly kind: 'poller'; readonly port: MessagePort }
  /** Finishes what waits and ends the thread. */
  | { readonly kind: 'stop' };

/** Totals of an analysis worker since it was started, as plain numbers. */
export interface AnalysisCounters extends EngineCounters {
  readonly normaliser: NormaliserCounters;
  /** OTLP requests answered, by kind of answer. */
  readonly answers: Readonly<Record<string, number>>;
  readonly queuedJobs: number;
  readonly queuedBytes: number;
}

/** From the analysis worker to the main thread. */
export type AnalysisReport =
  | { readonly kind: 'ready' }
  | { readonly kind: 'answer'; readonly id: number; readonly answer: AnalysisAnswer }
  | { readonly kind: 'unanswered'; readonly id: number; readonly message: string }
  /** The evidence of the rounds that have just ended, once. */
  | { readonly kind: 'evidence'; readonly evidence: readonly Evidence[] }
  /** About once a second: a sign of life with the counters. */
  | {
      readonly kind: 'beat';
      readonly counters: AnalysisCounters;
      readonly failures: readonly DetectorFailure[];
      readonly senders: SendersStatus<UnheardSource>;
    };
