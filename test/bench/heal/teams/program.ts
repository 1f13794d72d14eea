// SPDX-License-Identifier: Apache-2.0
// The services `orders` and `stock`. NEXT_BUILD says what is wrong with the second image, so a release changes only the image.
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { trace } from '@opentelemetry/api';

export type Defect = 'crashes' | 'fails' | 'is-slow' | 'renames-field' | 'starts-slowly';

const { env } = process;
const defect = (env['BUILD'] === 'next' ? env['NEXT_BUILD'] : undefined) as Defect | undefined;
if (defect === 'crashes') throw new Error("Cannot find module './discounts.js'");
const max = Number(env['POOL_SIZE']);
if (!(max > 0)) throw new RangeError('POOL_SIZE must be a positive number');

const { provider } = env['OTEL_EXPORTER_OTLP_ENDPOINT'] ? await import('../sdk.ts') : {};
// Instrumentations see only what is required after them, and is not in the bundle.
const load = createRequire(import.meta.url);
const http: typeof import('node:http') = load('http');
const pg: typeof import('pg') | undefined = env['PGHOST'] ? load('pg') : undefined;
const pool = pg && new pg.Pool({ max, connectionTimeoutMillis: 3_000 }).on('error', console.error);

let redisAddress: string | undefined;
let catalog = Buffer.alloc(0);
let hasSession = true;

/** Like many clients, it resolves the name once. */
const counter = async (key: string): Promise<number> => {
  if (!env['REDIS']) return 0;
  redisAddress ??= (await lookup(env['REDIS'], 4)).address;
  const socket = connect({ host: redisAddress, port: 6379, timeout: 3_000 });
  socket.on('timeout', () => socket.destroy(new Error(`connect ETIMEDOUT ${redisAddress}:6379`)));
  socket.write(`INCRBY ${key} 0\r\n`);
  const reply = String(await once(socket, 'data').finally(() => socket.destroy()));
  if (!reply.startsWith(':')) throw new Error(reply.slice(1).trim());
  return Number(reply.slice(1));
};

const priceAt = async (url: string): Promise<string> => {
  const request = http.get(url, { timeout: 4_000, agent: false }).on('error', console.error);
  request.on('timeout', () => request.destroy(new Error(`${url} timed out`)));
  const [response] = await once(request, 'response');
  if (response.statusCode !== 200)
    throw new Error(`${url} returned ${response.resume().statusCode}`);
  return ((await json(response)) as { price: number }).price.toFixed(2);
};

const compute = (ms: number): void => {
  const start = process.cpuUsage();
  for (let used = 0; used < 1_000 * ms;) {
    const { user, system } = process.cpuUsage(start);
    used = user + system;
  }
};

const serve = async (): Promise<object> => {
  // Long enough that a wait for the CPU does not double it.
  await sleep(defect === 'is-slow' ? 2_500 : 100 + 100 * Math.random());
  if (env['UPSTREAM']) await priceAt(env['UPSTREAM']);
  if (env['CURRENCY']?.length !== 3) throw new RangeError('Invalid currency code');
  if (defect === 'fails' || (await counter('flag:new-checkout')) > 0)
    throw new TypeError('discount is undefined');
  const bytes = (await counter('catalog-mib')) * 2 ** 20;
  if (catalog.length !== bytes) catalog = Buffer.alloc(bytes, 1);
  compute(await counter('work-ms'));
  await pool?.query(`SELECT count(*) FROM ${env['TABLE'] ?? 'items'}`);
  return defect === 'renames-field' ? { amount: 1 } : { price: 1 };
};

/** A rare bug that only a new process gets over: it leaks all connections, or loses its session for good. */
const breakDown = (): void => {
  if (pool === undefined) hasSession = false;
  for (let left = max; left > 0; left -= 1) void pool?.connect().catch(console.error);
};

const server = http.createServer(async ({ method, url }, response) => {
  if (method === 'PUT') return response.end(breakDown);
  if (!hasSession) return response.writeHead(503).end();
  if (url !== '/') return response.writeHead(url === '/healthz' ? 200 : 404).end();
  if (env['MAINTENANCE']) return response.writeHead(503, { 'retry-after': '600' }).end();
  try {
    return response.end(JSON.stringify(await serve()));
  } catch (error) {
    console.error(String(error));
    trace.getActiveSpan()?.recordException(error as Error);
    return response.writeHead(500).end();
  }
});

process.on('SIGTERM', () =>
  server.close(() => Promise.resolve(provider?.shutdown()).finally(() => process.exit(0))),
);
if (defect === 'starts-slowly') await sleep(100_000);
server.listen(8080);
