// SPDX-License-Identifier: Apache-2.0
// Our service. It has two metrics from prom-client, and sends traces only if it is given an endpoint.
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { trace } from '@opentelemetry/api';
import { Counter, Histogram, register } from 'prom-client';

const { env } = process;
const setting = (name: string): string => {
  const value = env[name];
  if (value === undefined) throw new Error(`${name} is not set`);
  return value;
};

if (env['OTEL_EXPORTER_OTLP_ENDPOINT']) await import('../sdk.ts');
// Instrumentations see only what is required after them, and is not in the bundle.
const load = createRequire(import.meta.url);
const http: typeof import('node:http') = load('http');

/** @returns a function that reads the size of the catalogue, in MiB */
const connect = async (): Promise<() => Promise<unknown>> => {
  if (setting('STORE') === 'none') return async () => 0;
  const login = {
    host: setting('STORE_HOST'),
    port: Number(setting('STORE_PORT')),
    password: setting('PASSWORD'),
  };
  if (setting('STORE') === 'redis') {
    const { Redis } = await import('ioredis');
    const redis = new Redis({ ...login, enableOfflineQueue: false });
    redis.on('error', ({ message }) => console.error(message));
    return () => redis.get('mib');
  }
  const { Pool }: typeof import('pg') = load('pg');
  const pool = new Pool({
    ...login,
    user: 'app',
    database: 'postgres',
    connectionTimeoutMillis: 3_000,
    query_timeout: 3_000,
  }).on('error', console.error);
  return async () => (await pool.query('SELECT mib FROM catalogue')).rows[0].mib;
};

const readSize = await connect();
const timeoutMs = Number(setting('TIMEOUT_MS'));
let catalogue = Buffer.alloc(0);
let served = 0;

const serve = async (): Promise<void> => {
  await sleep(20 + 20 * Math.random());
  served += 1;
  if (served % Number(env['FAILS_EVERY']) === 0) throw new TypeError('price is undefined');
  if (!['EUR', 'USD'].includes(setting('CURRENCY'))) throw new RangeError('unknown currency');
  const bytes = Number(await readSize()) * 2 ** 20;
  if (bytes !== catalogue.length) catalogue = Buffer.alloc(bytes, 1);
};

const labelNames = ['method', 'route', 'status_code'];
const requests = new Counter({ name: 'http_requests_total', help: 'Requests.', labelNames });
const durations = new Histogram({
  name: 'http_request_duration_seconds',
  help: 'Their duration.',
  labelNames,
});

http
  .createServer({ keepAliveTimeout: 120_000 }, async ({ url }, response) => {
    if (url === '/metrics') return response.end(await register.metrics());
    if (url !== '/') return response.writeHead(url === '/healthz' ? 200 : 404).end();
    const end = durations.startTimer();
    try {
      await Promise.race([
        serve(),
        sleep(timeoutMs).then(() => Promise.reject(new Error('timed out'))),
      ]);
    } catch (error) {
      console.error(String(error));
      trace.getActiveSpan()?.recordException(error as Error);
      response.statusCode = 500;
    }
    const labels = { method: 'GET', route: '/', status_code: response.statusCode };
    requests.inc(labels);
    end(labels);
    return response.end();
  })
  .listen(Number(setting('PORT')));
process.on('SIGTERM', () => process.exit(0));
