// SPDX-License-Identifier: Apache-2.0
/**
 * What the telemetry threads may come to hold, added up: every buffer on the way in is bounded, and a
 * pod with less memory than the sum can be killed by whoever may send.
 */

import { DEFAULT_TRACE_LIMITS, traceBytes } from '../../analysis/graph/graph-store.ts';
import { DEFAULT_METRIC_LIMITS } from '../../analysis/metrics/metric-store.ts';
import type { StoreLimits } from '../../analysis/windows/window-store.ts';
import { MAX_ROW_BYTES } from '../../ingestion/otlp/decode/columns.ts';
import { DEFAULT_LIMITS } from '../../ingestion/otlp/server/receiver-context.ts';
import { receiverHeapMib } from '../../ingestion/otlp/server/receiver-handle.ts';

const MIB = 2 ** 20;

/** Largest heap of the analysis worker in MiB; one that needs more dies alone and is started again. */
export const ANALYSIS_HEAP_MIB = 288;

/** Where its new objects begin, in MiB; without a limit V8 lets that grow with the machine, to 128 and more. */
export const ANALYSIS_YOUNG_MIB = 24;

/** Node itself, the code, and the main thread with the objects it watches. */
const PROCESS_BYTES = 176 * MIB;

/** The settings that decide how much memory telemetry takes. */
interface TelemetryMemorySettings {
  readonly bodyBytes: number;
  /** Bodies in flight over both servers, those that wait for the analysis included. */
  readonly budgetBytes: number;
  readonly store: Pick<StoreLimits, 'maxWindowBytes'>;
  /** Of each of the two ports; the receiver's default when missing. */
  readonly connections?: number;
  readonly isTls?: boolean;
}

/**
 * Memory of one connection outside of any heap, measured with 10,000 idle ones of gRPC, which take more
 * than those of HTTP: 20 KiB in plain text and 79 KiB with TLS, of which 4 KiB and 6 KiB are heap.
 */
const CONNECTION_BYTES = { plain: 16_384, tls: 75_776 };

/**
 * Returns the bytes that a process with these settings may need. One request is decoded at a time: the
 * body with its parts while it is decompressed, or the body, its message if it was JSON, and its rows.
 */
export const processMemoryBytes = (settings: TelemetryMemorySettings): number => {
  const { bodyBytes, budgetBytes, store, isTls = false } = settings;
  const { connections = DEFAULT_LIMITS.connections } = settings;
  const decoding = 2 * bodyBytes + Math.max(bodyBytes, MAX_ROW_BYTES);
  const heaps = (ANALYSIS_HEAP_MIB + receiverHeapMib(connections)) * MIB;
  const sockets = 2 * connections * (isTls ? CONNECTION_BYTES.tls : CONNECTION_BYTES.plain);
  const known = traceBytes(DEFAULT_TRACE_LIMITS) + DEFAULT_METRIC_LIMITS.maxBytes;
  return budgetBytes + decoding + store.maxWindowBytes + known + heaps + sockets + PROCESS_BYTES;
};
