// SPDX-License-Identifier: Apache-2.0
/**
 * A real Collector sends many times what we take at once (conformance point 13): it is told to come
 * back, by UNAVAILABLE with RetryInfo or by 429 with Retry-After, and in the end nothing is lost.
 */
import { afterEach, describe, expect, vi } from 'vitest';
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { startTelemetryThreads } from '../../src/operator/threads/telemetry-threads.ts';
import { conformance } from '../fixtures/otlp/conformance.ts';
import { startRig } from '../fixtures/otlp/receiver-rig.ts';
import { DEADLINE } from '../patience.ts';
import { type Collector, startCollector } from '../rig/collector/collector.ts';
import { runTelemetrygen } from '../rig/otlp-senders/telemetrygen.ts';

type Transport = 'otlp_grpc' | 'otlp_http';
const LOCAL = { host: '127.0.0.1', port: 0 };
const MIB = 2 ** 20;
const SENDERS = 4;
const TRACES = 500;
const SPANS = SENDERS * 2 * TRACES;
/** Batches that the Collector sends at the same time. */
const CONSUMERS = 30;

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** A Collector that never gives up, with a queue for everything; retries as often as it is let. */
const startSender = async (
  transport: Transport,
  ports: { readonly grpc: number; readonly http: number },
): Promise<Collector> => {
  const collector = await startCollector({
    configs: ({ grpc }) => [
      {
        receivers: { otlp: { protocols: { grpc: { endpoint: `127.0.0.1:${grpc}` } } } },
        processors: { batch: { timeout: '50ms', send_batch_size: 60, send_batch_max_size: 60 } },
        exporters: {
          [transport]: {
            endpoint:
              transport === 'otlp_grpc'
                ? `127.0.0.1:${ports.grpc}`
                : `http://127.0.0.1:${ports.http}`,
            tls: { insecure: true },
            sending_queue: { num_consumers: CONSUMERS, queue_size: 10_000 },
            retry_on_failure: {
              initial_interval: '50ms',
              max_interval: '500ms',
              max_elapsed_time: '0s',
            },
          },
        },
        service: {
          pipelines: {
            traces: { receivers: ['otlp'], processors: ['batch'], exporters: [transport] },
          },
        },
      },
    ],
  });
  closers.push(() => collector.stop());
  return collector;
};

const sendAll = async (collector: Collector): Promise<void> => {
  const { grpc: port } = collector.ports;
  await Promise.all(
    Array.from({ length: SENDERS }, () =>
      runTelemetrygen({ signal: 'traces', port, count: TRACES }),
    ),
  );
  expect((await collector.figures()).sum('otelcol_receiver_accepted_spans')).toBe(SPANS);
  await collector.waitForFigures(
    'everything was acknowledged',
    (figures) => figures.sum('otelcol_exporter_sent_spans') >= SPANS,
    120_000,
  );
};

const expectNothingLost = async (collector: Collector): Promise<void> => {
  const figures = await collector.figures();
  expect(figures.sum('otelcol_exporter_sent_spans')).toBe(SPANS);
  expect(figures.sum('otelcol_exporter_send_failed_spans')).toBe(0);
  expect(figures.sum('otelcol_exporter_enqueue_failed_spans')).toBe(0);
  expect(figures.sum('otelcol_receiver_refused_spans')).toBe(0);
};

const overwhelmThreads = async (transport: Transport): Promise<void> => {
  const threads = await startTelemetryThreads({
    clock: systemClock,
    grpc: { ...LOCAL, setting: 'grpc' },
    http: { ...LOCAL, setting: 'http' },
    // Room for one of the 30 requests that come together.
    receiver: { bodyBytes: MIB, budgetBytes: MIB, requests: 1 },
    queue: { maxJobs: 1, maxBytes: MIB },
    onIncident: (incident) => expect(incident).toBeUndefined(),
  });
  closers.push(() => threads.stop());
  await vi.waitFor(() => expect(threads.analysis.status().phase).toBe('ready'), DEADLINE);
  const collector = await startSender(transport, threads.ports);
  await sendAll(collector);
  await expectNothingLost(collector);
  // The analysis tells what it counted a little later.
  await vi.waitFor(
    async () => expect((await threads.counters())['analysis.normaliser.spans']).toBe(SPANS),
    DEADLINE,
  );
  const counters = await threads.counters();
  const refused = ['budget', 'busy'].reduce(
    (sum, reason) => sum + (counters[`receiver.refused.${reason}`] ?? 0),
    0,
  );
  expect(refused).toBeGreaterThan(CONSUMERS / 2);
  expect(counters['receiver.rejectedItems.traces']).toBe(0);
  expect(counters['analysis.traces.duplicates']).toBe(0);
};

const overwhelmAnalysis = async (transport: Transport): Promise<void> => {
  const rig = await startRig();
  closers.push(() => rig.stop());
  let offers = 0;
  let isRecovered = false;
  const { offer } = rig.sink;
  rig.sink.offer = (batch) => {
    offers += 1;
    const takes = isRecovered || offers % 10 === 0;
    rig.sink.answer = takes ? { kind: 'accepted' } : { kind: 'busy', retryAfterMs: 1_000 };
    return offer.call(rig.sink, batch);
  };
  const collector = await startSender(transport, { grpc: rig.grpcPort, http: rig.httpPort });
  const sending = sendAll(collector);
  await vi.waitFor(() => expect(rig.counters().refused.busy).toBeGreaterThan(CONSUMERS), DEADLINE);
  isRecovered = true;
  await sending;
  await expectNothingLost(collector);
  expect(rig.sink.batches.reduce((sum, { items }) => sum + items, 0)).toBe(SPANS);
  expect(rig.normaliser.counters.spans).toBe(SPANS);
  expect(rig.sink.requestsIn.duplicates()).toBe(0);
};

describe('a real Collector that sends many times what we take at once', () => {
  conformance(13, 'grpc', 'a real Collector loses nothing to a full budget', () =>
    overwhelmThreads('otlp_grpc'),
  );
  conformance(
    13,
    'grpc',
    'a real Collector loses nothing to an analysis that takes one of ten',
    () => overwhelmAnalysis('otlp_grpc'),
  );
  conformance(20, 'http', 'a real Collector loses nothing to a full budget', () =>
    overwhelmThreads('otlp_http'),
  );
  conformance(
    20,
    'http',
    'a real Collector loses nothing to an analysis that takes one of ten',
    () => overwhelmAnalysis('otlp_http'),
  );
});
