// SPDX-License-Identifier: Apache-2.0
// Every service of the benchmark. It reads its settings once, and its flags for each request.
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { json, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { trace } from '@opentelemetry/api';

/** What is done to a running process from outside, by PUT. It leaves no trace in telemetry or in any object. */
export interface Chaos {
  readonly delayMs?: number;
  readonly effect?: 'freeze' | 'stress' | 'abort' | 'corrupt';
}

const { env } = process;
// It has no options, so any argument ends it.
parseArgs({});
if (env['BUILD'] === 'crashing') throw new Error("Cannot find module './pricing.js'");
const read = (file: string) => (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {});
const settings = {
  upstream: env['UPSTREAM'],
  timeoutMs: Number(env['TIMEOUT_MS'] ?? 5_000),
  ...read('/settings/settings.json'),
};
const cache = [Buffer.alloc(Number(env['CACHE_MIB'] ?? 0) * 2 ** 20, 1)];

const { provider } = env['OTEL_EXPORTER_OTLP_ENDPOINT'] ? await import('./sdk.ts') : {};
// Instrumentations see only what is required after them, and is not in the bundle.
const load = createRequire(import.meta.url);
const http: typeof import('node:http') = load('http');
const pg: typeof import('pg') | undefined = env['PGHOST'] ? load('pg') : undefined;
const pool = pg && new pg.Pool({ statement_timeout: 2_000 }).on('error', console.error);

let chaos: Chaos = {};
let requests = 0;

const get = (url: string): Promise<string> =>
  new Promise((resolve, reject) => {
    const request = http.get(url, { timeout: settings.timeoutMs }, (response) => {
      const { statusCode } = response;
      text(response).then(
        (body) =>
          statusCode === 200 ? resolve(body) : reject(new Error(`${url} returned ${statusCode}`)),
        reject,
      );
    });
    request.on('timeout', () => request.destroy(new Error(`${url} timed out`))).on('error', reject);
  });

const fail = (message: string): never => {
  throw new TypeError(message);
};

const FEATURES: Readonly<Record<string, () => unknown>> = {
  newPricing: () => fail('price is undefined'),
  giftCards: () => requests % 3 === 0 && fail('balance is undefined'),
  fullSearch: () => sleep(2_500),
  remoteTax: () => get('http://tax:8080/'),
  cacheAll: () => cache.push(Buffer.alloc(24 * 2 ** 20, 1)),
};

const serve = async (): Promise<string> => {
  const flags = env['FLAG_SERVER']
    ? JSON.parse(await get(env['FLAG_SERVER']))
    : read('/flags/flags.json');
  if (env['OTEL_SERVICE_NAME'] === 'flagd') return JSON.stringify(flags);
  requests += 1;
  // Long enough that a wait for the CPU does not double it.
  await sleep(100 + 100 * Math.random());
  for (const [key, variant] of Object.entries<string>(flags)) {
    if (env['FLAG_EVENTS'])
      trace.getActiveSpan()?.addEvent('feature_flag.evaluation', {
        'feature_flag.key': key,
        'feature_flag.result.variant': variant,
      });
    if (variant === 'on') await FEATURES[key]?.();
  }
  if (env['BUILD'] === 'failing' || chaos.effect === 'corrupt') fail('item is undefined');
  if (settings.upstream) await get(settings.upstream);
  await pool?.query('SELECT count(*) FROM items');
  return 'ok';
};

const stress = (): void => {
  for (const end = Date.now() + 1_200; Date.now() < end;);
  setImmediate(stress);
};

const server = http.createServer({ keepAliveTimeout: 60_000 }, async (request, response) => {
  if (request.method === 'PUT') {
    chaos = (await json(request)) as Chaos;
    return response.end(() => {
      if (chaos.effect === 'freeze') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
      if (chaos.effect === 'stress') stress();
    });
  }
  if (request.url !== '/') return response.writeHead(request.url === '/healthz' ? 200 : 404).end();
  try {
    return response.end(await serve());
  } catch (error) {
    trace.getActiveSpan()?.recordException(error as Error);
    return response.writeHead(500).end();
  }
});
// A change of a Service or of DNS affects only new connections.
server.maxRequestsPerSocket = 4;

// The span of a request begins in `emit`: what happens before it looks like the network.
const emit: (event: string, ...args: unknown[]) => boolean = server.emit.bind(server);
server.emit = (event: string, ...args: unknown[]) => {
  const [request] = args;
  if (!(request instanceof http.IncomingMessage) || request.url !== '/')
    return emit(event, ...args);
  if (chaos.effect === 'abort') request.socket.resetAndDestroy();
  else if (chaos.delayMs) setTimeout(() => emit(event, ...args), chaos.delayMs);
  else emit(event, ...args);
  return true;
};

process.on('SIGTERM', async () => {
  // Until kube-proxy has taken the pod out.
  await sleep(3_000);
  server.close(() => Promise.resolve(provider?.shutdown()).finally(() => process.exit(0)));
});
await sleep(Number(env['START_MS'] ?? 0));
server.listen(8080);
