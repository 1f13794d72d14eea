// SPDX-License-Identifier: Apache-2.0
// The services `edge` and `orders`. Probes and faults use a port of their own, so a pod can fail and stay Ready.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { trace } from '@opentelemetry/api';

const { env } = process;
const { provider } = env['OTEL_EXPORTER_OTLP_ENDPOINT']
  ? await import('../../bench/heal/sdk.ts')
  : {};
// Instrumentations see only what is required after them, and is not in the bundle.
const load = createRequire(import.meta.url);
const http: typeof import('node:http') = load('http');
const https: typeof import('node:https') = load('https');
const pg: typeof import('pg') | undefined = env['PGHOST'] ? load('pg') : undefined;
const pool = pg && new pg.Pool({ connectionTimeoutMillis: 3_000 }).on('error', console.error);

const state = { requests: 0, isReady: true, delayMs: 0, workMs: 0 };

const compute = (ms: number): void => {
  const start = process.cpuUsage();
  for (let used = 0; used < 1_000 * ms;) {
    const { user, system } = process.cpuUsage(start);
    used = user + system;
  }
};

const call = async (url: string): Promise<void> => {
  const client = url.startsWith('https:') ? https : http;
  const request = client.get(url, { timeout: 4_000, agent: false }).on('error', () => undefined);
  request.on('timeout', () => request.destroy(new Error(`${url} timed out`)));
  const [response] = await once(request, 'response');
  const { statusCode } = response.resume();
  if (statusCode !== 200) throw new Error(`${url} returned ${statusCode}`);
};

const serve: RequestListener = async (_, response) => {
  try {
    // Long enough that a wait for the CPU does not double it.
    await sleep(100 + 100 * Math.random());
    state.requests += 1;
    if (env['BUILD'] === 'broken' || (env['BUILD'] === 'flaky' && state.requests % 3 === 0))
      throw new TypeError('discount is undefined');
    compute(state.workMs);
    if (env['UPSTREAM']) await call(env['UPSTREAM']);
    await pool?.query('SELECT count(*) FROM items');
    response.end('ok');
  } catch (error) {
    console.error(String(error));
    trace.getActiveSpan()?.recordException(error as Error);
    response.writeHead(500).end();
  }
};

const certificate = (name: string) => ({
  cert: readFileSync(`${env['TLS']}/${name}.crt`),
  key: readFileSync(`${env['TLS']}/${name}.key`),
});
const secure = env['TLS'] ? https.createServer(certificate('valid'), serve) : undefined;
const plain = http.createServer(serve);
// A wait before the span of a request begins looks like the network.
const listener =
  secure ??
  createServer({ pauseOnConnect: true }, (socket) => {
    setTimeout(() => {
      plain.emit('connection', socket);
      socket.resume();
    }, state.delayMs);
  });

/** Each lasts as long as the process. */
const FAULTS = {
  unready: () => Object.assign(state, { isReady: false }),
  delayed: () => Object.assign(state, { delayMs: 1_000 }),
  refusing: () => listener.close(),
  expired: () => secure?.setSecureContext(certificate('expired')),
  // At one request a second, this takes 160m of CPU.
  busy: () => {
    state.workMs = 60;
    setInterval(() => compute(10), 100);
  },
};

export type ProcessFault = keyof typeof FAULTS;

listener.listen(8080);
http
  .createServer(({ method, url = '' }, response) => {
    if (method === 'PUT') FAULTS[url.slice(1) as ProcessFault]();
    response.writeHead(state.isReady ? 200 : 503).end();
  })
  .listen(9090);

process.on('SIGTERM', () => Promise.resolve(provider?.shutdown()).finally(() => process.exit(0)));
