// SPDX-License-Identifier: Apache-2.0
/**
 * The workload of the demo and of the scenario tests: a small HTTP service that really uses memory in
 * the way its mode says and exports what it uses over OTLP with the real SDK.
 *
 * - `leak`   keeps LEAK_BYTES of every request to /work for ever: the bug.
 * - `cache`  fills linearly by GROW_BYTES over GROW_SECONDS, then stays: no bug.
 * - `warmup` grows by GROW_BYTES with time constant GROW_SECONDS: no bug.
 * - `load`   holds memory in proportion to the rate of its requests, up to MAX_POOL_BYTES: no bug.
 *
 * With GROW_AFTER_SECONDS the growth of `cache` and `warmup` begins later; with JITTER_BYTES what it
 * holds wanders by up to so much, the same way for the same SEED.
 *
 * Memory is anonymous and touched. After SIGTERM it serves on for LINGER_MS, since a Service sends it requests until
 * every node has heard that it goes; then it answers those that have connected, and stops.
 */
import { createServer } from 'node:http';
import { OTLPMetricExporter } from '@opentelemetry/exporter-metrics-otlp-proto';
import { detectResources, envDetector } from '@opentelemetry/resources';
import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import { seededRandom } from '../../test/rig/seeded-random.ts';
import { Blocks, containerMemory } from './memory.ts';

const number = (name: string, fallback: number): number => {
  const value = Number(process.env[name] ?? fallback);
  if (!Number.isFinite(value)) throw new Error(`${name} must be a number`);
  return value;
};

const mode = process.env['MODE'] ?? 'leak';
const port = number('PORT', 8080);
const baseBytes = number('BASE_BYTES', 60 * 2 ** 20);
const leakBytes = number('LEAK_BYTES', 100 * 2 ** 10);
const growBytes = number('GROW_BYTES', 64 * 2 ** 20);
const growSeconds = number('GROW_SECONDS', 60);
const growAfterSeconds = number('GROW_AFTER_SECONDS', 0);
const jitterBytes = number('JITTER_BYTES', 0);
const random = seededRandom(number('SEED', 1));
const bytesPerRequestRate = number('BYTES_PER_REQUEST_RATE', 2 ** 20);
const maxPoolBytes = number('MAX_POOL_BYTES', 2 ** 40);
const exportIntervalMs = number('EXPORT_INTERVAL_MS', 400);
const lingerMs = number('LINGER_MS', 0);
const pod = process.env['POD_NAME'] ?? '';

const leaked = new Blocks();
const ballast = new Blocks();
const startedAt = performance.now();
let requests = 0;
let requestRate = 0;

/** Bytes that the mode wants beside the base and what was leaked, `age` seconds after the start. */
const wantedBytes = (age: number): number => {
  const seconds = Math.max(0, age - growAfterSeconds);
  switch (mode) {
    case 'cache':
      return growBytes * Math.min(1, seconds / growSeconds);
    case 'warmup':
      return growBytes * (1 - Math.exp(-seconds / growSeconds));
    case 'load':
      return Math.min(maxPoolBytes, bytesPerRequestRate * requestRate);
    default:
      return 0;
  }
};

/** What the limit is held against: the working set in a container, the resident set elsewhere. */
const usedBytes = (): number => containerMemory()?.workingSetBytes ?? process.memoryUsage.rss();
const overhead = usedBytes();
const TICK_MS = 200;
/** The rate is smoothed over about two seconds: a pool does not follow each single request. */
const SMOOTHING_S = 2;
let requestsBefore = 0;
let tickedAt = startedAt;
setInterval(() => {
  const now = performance.now();
  // On a busy machine a tick comes late, with the requests of all that time.
  const seconds = Math.max(0.001, (now - tickedAt) / 1000);
  const rate = (requests - requestsBefore) / seconds;
  requestRate += (rate - requestRate) * (1 - Math.exp(-seconds / SMOOTHING_S));
  requestsBefore = requests;
  tickedAt = now;
  const jitter = jitterBytes * random();
  const age = (now - startedAt) / 1000;
  ballast.approach(Math.max(0, baseBytes - overhead) + wantedBytes(age) + jitter);
}, TICK_MS);

const provider = new MeterProvider({
  resource: detectResources({ detectors: [envDetector] }),
  readers: [
    new PeriodicExportingMetricReader({
      exporter: new OTLPMetricExporter({ timeoutMillis: Math.max(200, exportIntervalMs - 50) }),
      exportIntervalMillis: exportIntervalMs,
      exportTimeoutMillis: Math.max(200, exportIntervalMs - 50),
    }),
  ],
});
const meter = provider.getMeter('homeostat-demo');
const exportMemory = (): void => {
  meter
    .createObservableUpDownCounter('process.memory.usage', { unit: 'By' })
    .addCallback((result) => result.observe(process.memoryUsage.rss()));
  if (containerMemory() === null) return;
  for (const [name, field] of [
    ['container.memory.working_set', 'workingSetBytes'],
    ['container.memory.rss', 'rssBytes'],
  ] as const) {
    meter.createObservableGauge(name, { unit: 'By' }).addCallback((result) => {
      const memory = containerMemory();
      if (memory !== null) result.observe(memory[field]);
    });
  }
};
exportMemory();
const duration = meter.createHistogram('http.server.request.duration', { unit: 's' });

const server = createServer((request, response) => {
  const begun = performance.now();
  const isWork = request.url?.startsWith('/work') === true;
  if (isWork) {
    requests += 1;
    if (mode === 'leak') leaked.grow(leakBytes);
  }
  response.end(
    `${JSON.stringify({ pod, mode, requests, leakedBytes: leaked.bytes, usedBytes: usedBytes() })}\n`,
  );
  if (isWork) {
    duration.record((performance.now() - begun) / 1000, {
      'http.request.method': request.method ?? 'GET',
      'http.response.status_code': 200,
      'http.route': '/work',
    });
  }
});
server.listen(port, process.env['HOST'] ?? '0.0.0.0', () => {
  console.log(`${mode} program listens on ${port}`);
});

const end = (): void => {
  const leave = (): never => process.exit(0);
  server.close(() => {
    provider.shutdown().then(leave, leave);
    setTimeout(leave, 1000).unref();
  });
  setTimeout(leave, 6000).unref();
};
process.on('SIGTERM', () => setTimeout(end, lingerMs));
