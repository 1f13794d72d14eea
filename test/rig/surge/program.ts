// SPDX-License-Identifier: Apache-2.0
// A web server with a few workers and a queue before them, which tells each request as a server span by the
// real SDK. A worker mostly waits, as for a database: a busy machine does not change what a pod can serve.
import { createServer, get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { ROOT_CONTEXT, type Span, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { detectResources, envDetector } from '@opentelemetry/resources';
import { BatchSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { POD } from './pod.ts';

const tracer = new TracerProvider({
  resource: detectResources({ detectors: [envDetector] }),
  spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })],
}).getTracer('surge');

const usedMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
};

/** So much of what Node and the SDK have used counts towards the next requests. */
const CREDIT_MS = 50;
let dueMs = 0;

/** Makes a request cost the same CPU time on a fast machine as on a slow one: the HPA goes by it. */
const compute = (ms: number): void => {
  dueMs = Math.max(dueMs, usedMs() - CREDIT_MS) + ms;
  while (usedMs() < dueMs);
};

const waiting: (() => void)[] = [];
let idle: number = POD.workers;

const { DATABASE_URL } = process.env;

const query = async (workMs: number, request: Span): Promise<void> => {
  const options = { kind: SpanKind.CLIENT, attributes: { 'db.system.name': 'other_sql' } };
  const span = tracer.startSpan('SELECT', options, trace.setSpan(ROOT_CONTEXT, request));
  await new Promise((resolve) => {
    get(`${DATABASE_URL}/${workMs}`, (response) => resolve(response.resume())).on('error', resolve);
  });
  span.end();
};

/** @returns the status of the answer */
const serve = async (workMs: number, span: Span): Promise<number> => {
  if (waiting.length >= POD.queue) {
    compute(POD.cpuMs.refused);
    return 503;
  }
  if (idle > 0) idle -= 1;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  const done = DATABASE_URL ? query(workMs, span) : sleep(workMs);
  compute(POD.cpuMs.served);
  await done;
  const next = waiting.shift();
  if (next === undefined) idle += 1;
  else next();
  return 200;
};

createServer(async ({ url = '' }, response) => {
  const attributes = { 'http.request.method': 'GET', 'http.route': '/work/:ms' };
  const span = tracer.startSpan('GET /work/:ms', { kind: SpanKind.SERVER, attributes });
  const status = await serve(Number(url.split('/').at(-1)), span);
  response.writeHead(status).end();
  span.setAttribute('http.response.status_code', status);
  if (status !== 200) span.setStatus({ code: SpanStatusCode.ERROR });
  span.end();
}).listen(POD.port);
