// SPDX-License-Identifier: Apache-2.0
// One service of the shop. Its work is waiting, so a busy machine changes little. A defect comes with a
// release (DEFECT), with its ConfigMap, or while it runs (PUT); none is told in telemetry.
import { randomInt } from 'node:crypto';
import { readFileSync, watchFile } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { SeverityNumber, trace } from '@opentelemetry/api';
import { flush, logger } from './sdk.ts';
import { type Defect, PORT, SERVICES, SETTINGS, type ServiceName } from './services.ts';

// Instrumentations see only what is required after them, and is not in the bundle.
const load = createRequire(import.meta.url);
const http: typeof import('node:http') = load('http');

const { timeoutMs, routes } = SERVICES[process.env['OTEL_SERVICE_NAME'] as ServiceName];
const callsOf = new Map<string, readonly string[]>(Object.entries(routes));
let defect: Defect = JSON.parse(process.env['DEFECT'] ?? '{}');
const headers = process.env['PASSWORD'] ? { authorization: process.env['PASSWORD'] } : {};
let isEnding = false;

watchFile(`${SETTINGS}/defect`, { interval: 1_000 }, ({ size }) => {
  if (size > 0) defect = JSON.parse(readFileSync(`${SETTINGS}/defect`, 'utf8'));
});

const complain = (body: string): void =>
  logger.emit({ severityNumber: SeverityNumber.ERROR, severityText: 'ERROR', body });

const openPool = () => {
  const { Pool }: typeof import('pg') = load('pg');
  return new Pool({
    host: 'postgres',
    user: 'shop',
    database: 'postgres',
    max: 4,
    connectionTimeoutMillis: timeoutMs,
    idleTimeoutMillis: 0,
  }).on('error', ({ message }) => complain(`idle connection lost: ${message}`));
};
const pool = process.env['DATABASE'] === 'none' ? null : openPool();

const query = async (): Promise<unknown> =>
  pool?.query(
    defect.asksSupplier
      ? 'SELECT sum(quantity) + at_supplier($1) FROM stock WHERE sku = $1'
      : 'SELECT sum(quantity) FROM stock WHERE sku = $1',
    [randomInt(100_000)],
  );

const get = (call: string): Promise<void> =>
  new Promise((resolve, reject) => {
    const url = `http://${call.replace('/', `:${PORT}/`)}`;
    const request = http.get(url, { timeout: timeoutMs, headers }, (response) => {
      const { statusCode } = response.on('error', reject).resume();
      response.on('end', () =>
        statusCode === 200 ? resolve() : reject(new Error(`${url} answered ${statusCode}`)),
      );
    });
    request.on('timeout', () => request.destroy(new Error(`${url} timed out`))).on('error', reject);
  });

/** @returns the status of the answer */
const serve = async (calls: readonly string[]): Promise<number> => {
  const { workMs = 0, failing = 0, repeats = 1 } = defect;
  await sleep((6 + workMs) * (0.5 + Math.random()));
  if (Math.random() < failing) {
    complain(`TypeError: price of item ${randomInt(100_000)} is undefined`);
    return 500;
  }
  const again = Array.from({ length: repeats - 1 }, () => calls.slice(-1)).flat();
  try {
    for (const call of [...calls, ...again]) await (call === 'postgres' ? query() : get(call));
    return 200;
  } catch (error) {
    complain(`request failed: ${(error as Error).message}`);
    return 503;
  }
};

const takeDefect = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
  defect = (await json(request)) as Defect;
  const nothing = new Int32Array(new SharedArrayBuffer(4));
  response.end(() => Atomics.wait(nothing, 0, 0, defect.frozenMs ?? 0));
};

const server = http.createServer({ keepAliveTimeout: 60_000 }, async (request, response) => {
  const { method, url = '' } = request;
  if (method === 'PUT') return takeDefect(request, response);
  const calls = callsOf.get(url);
  trace.getActiveSpan()?.updateName(`${method} ${url}`).setAttribute('http.route', url);
  const isRefused = defect.password && request.headers.authorization !== defect.password;
  const status = isRefused ? 401 : calls === undefined ? 404 : await serve(calls);
  // A caller that kept its connections would send nothing to the pod with the new password.
  response
    .writeHead(status, isEnding || headers.authorization ? { connection: 'close' } : {})
    .end();
});

// The span of a request begins in `emit`: what waits before it looks like the network.
const emit: (event: string, ...args: unknown[]) => boolean = server.emit.bind(server);
server.emit = (event: string, ...args: unknown[]) => {
  if (event !== 'request' || defect.linkMs === undefined) return emit(event, ...args);
  setTimeout(() => emit(event, ...args), defect.linkMs);
  return true;
};
server.listen(PORT);

if (defect.crashesAfterMs !== undefined) setTimeout(() => process.exit(1), defect.crashesAfterMs);
process.on('SIGTERM', async () => {
  isEnding = true;
  // Until kube-proxy has taken the pod out.
  await sleep(3_000);
  server.close(() => flush().then(() => process.exit(0)));
});
